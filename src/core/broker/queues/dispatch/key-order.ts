import { LazyMap } from "../../../../base/algorithms/lazy-map.ts";
import { NO_FLOAT64S } from "../../../../base/empty-arrays.ts";
import { OffsetSet } from "../../formats/offset-set.ts";
import { EMPTY, filled, type JobSlots, type SlotList } from "./job-slots.ts";

/** In place of a fingerprint: the job's key may be any key with its hash. */
export const UNKNOWN = 0;
const NOBODY = -1;

/**
 * One key: the offset of the job that holds it, and the jobs that wait for it. Jobs wait here only if the fingerprint
 * is known.
 */
interface Waitlist {
  holder: number;
  fingerprint: number;
  waiting: SlotList;
}

/**
 * All keys with one hash. There is nearly always one, so the bucket itself is the first waitlist, with the holder
 * `NOBODY` while it is unused.
 */
interface Bucket extends Waitlist {
  /** The jobs that cannot be put into a waitlist yet, because the first of them or a holder lacks its fingerprint. */
  unsorted: SlotList;
  /** The further waitlists. `byFingerprint` lacks the unknown ones. */
  others: { readonly byHolder: Map<number, Waitlist>; readonly byFingerprint: Map<number, Waitlist> } | undefined;
}

/**
 * Lets the jobs of each key pass one after the other. The replicated state knows a key only by a hash of 32 bits, for
 * which a producer can choose collisions. Jobs with one hash therefore wait for each other until their fingerprints
 * show that their keys differ. A fingerprint needs the record, so it is asked for only if a job would wait because of
 * it. Performs no IO: `KeyReader` answers.
 *
 * A longer hash in the state would not help: a compressed batch supplies only the producer's murmur2, whose collisions
 * anyone can compute.
 */
export class KeyOrder {
  /** The offsets of the jobs whose fingerprints are needed. */
  readonly asked = new OffsetSet();
  readonly #askedHashes = new LazyMap<number, number>();
  readonly #buckets = new Map<number, Bucket>();
  readonly #slots: JobSlots;
  readonly #pass: (slot: number) => void;
  /** By slot. */
  #fingerprints = NO_FLOAT64S;
  #size = 0;

  /** @param pass is called with each job that has got its key */
  constructor(slots: JobSlots, pass: (slot: number) => void) {
    this.#slots = slots;
    this.#pass = pass;
  }

  /** The number of keys that are held. */
  get size(): number {
    return this.#size;
  }

  /** Must be called for each new slot that has a key. */
  setFingerprint(slot: number, fingerprint: number): void {
    if (slot >= this.#fingerprints.length)
      this.#fingerprints = filled(new Float64Array(this.#slots.offsets.length), this.#fingerprints);
    this.#fingerprints[slot] = fingerprint;
  }

  /** Frees the memory of a former backlog, after `JobSlots.shrink`. */
  shrink(): void {
    if (this.#fingerprints.length > this.#slots.offsets.length) this.#fingerprints = NO_FLOAT64S;
  }

  lacksFingerprint(slot: number): boolean {
    return this.#slots.keys[slot] !== 0 && this.#fingerprints[slot] === UNKNOWN;
  }

  /** Estimates how many jobs of its key run before a job, up to `countMax`. */
  countPredecessors({ key, offset }: { readonly key: number; readonly offset: number }, countMax: number): number {
    const { waiting = EMPTY, unsorted = EMPTY } = this.#buckets.get(key) ?? {};
    return Math.min(
      countMax,
      this.#slots.countThrough(waiting, offset, countMax) + this.#slots.countThrough(unsorted, offset, countMax),
    );
  }

  /**
   * Returns the chosen hashes for which some job passes the test, or undefined if they are more than `countMax`. With
   * `areHolders`, waiting jobs do not count.
   */
  hashesWith(
    isChosen: (hash: number) => boolean,
    test: (offset: number, hash: number) => boolean,
    { countMax, areHolders }: { readonly countMax: number; readonly areHolders: boolean },
  ): number[] | undefined {
    let visited = 0;
    const passes = (offset: number): boolean => test(offset, visited);
    const isInList = (list: SlotList): boolean => !areHolders && this.#slots.some(list, passes);
    const isInWaitlist = ({ holder, waiting }: Waitlist): boolean =>
      (holder !== NOBODY && passes(holder)) || isInList(waiting);
    const hashes: number[] = [];
    for (const [hash, bucket] of this.#buckets) {
      if (!isChosen(hash)) continue;
      visited = hash;
      const isFound =
        isInWaitlist(bucket) ||
        isInList(bucket.unsorted) ||
        [...(bucket.others?.byHolder.values() ?? [])].some(isInWaitlist);
      if (isFound && hashes.push(hash) > countMax) return undefined;
    }
    return hashes;
  }

  isHolder(hash: number, offset: number): boolean {
    const bucket = this.#buckets.get(hash);
    return bucket !== undefined && waitlistHeldBy(bucket, offset) !== undefined;
  }

  /** Notes that a job which has begun under an earlier leader holds its key. */
  hold(hash: number, offset: number): void {
    if (hash === 0) return;
    const bucket = this.#bucketOf(hash);
    if (waitlistHeldBy(bucket, offset) !== undefined) return;
    if (bucket.holder !== NOBODY) this.#ask(hash, offset);
    this.#open(bucket, offset, UNKNOWN);
  }

  /** Lets a job pass, or wait for its key. */
  admit(slot: number): void {
    const hash = this.#slots.keys[slot] as number;
    const bucket = this.#bucketOf(hash);
    const isFirst = bucket.unsorted === EMPTY;
    bucket.unsorted = this.#slots.withLast(bucket.unsorted, slot);
    if (isFirst) this.#sort(hash, bucket);
  }

  /** Passes the key that a job holds to the next job that waits for it. */
  free(hash: number, offset: number): void {
    const bucket = this.#buckets.get(hash);
    const waitlist = bucket && waitlistHeldBy(bucket, offset);
    if (bucket === undefined || waitlist === undefined) return;
    this.#unask(offset);
    const others = waitlist === bucket ? undefined : bucket.others;
    others?.byHolder.delete(offset);
    if (waitlist.waiting === EMPTY) {
      others?.byFingerprint.delete(waitlist.fingerprint);
      waitlist.holder = NOBODY;
      this.#size -= 1;
    } else {
      const slot = this.#slots.first(waitlist.waiting);
      waitlist.waiting = this.#slots.withoutFirst(waitlist.waiting);
      waitlist.holder = this.#slots.offsets[slot] as number;
      others?.byHolder.set(waitlist.holder, waitlist);
      this.#pass(slot);
    }
    this.#sort(hash, bucket);
  }

  /** Notes the fingerprint of a job that was asked for, or that holds a key with this hash. */
  identify(offset: number, fingerprint: number, hash = this.#askedHashes.get(offset) ?? 0): void {
    const bucket = this.#buckets.get(hash);
    if (fingerprint === UNKNOWN) return;
    this.#unask(offset);
    if (bucket === undefined) return;
    const waitlist = waitlistHeldBy(bucket, offset);
    // A second holder of one key, as a restore may bring, stays unknown. It then holds back all keys with its hash.
    if (waitlist?.fingerprint === UNKNOWN && waitlistOf(bucket, fingerprint) !== undefined) return;
    if (waitlist?.fingerprint === UNKNOWN) {
      waitlist.fingerprint = fingerprint;
      if (waitlist !== bucket) bucket.others?.byFingerprint.set(fingerprint, waitlist);
    }
    const first = this.#firstUnsorted(bucket, offset);
    if (first !== EMPTY) this.#fingerprints[first] = fingerprint;
    this.#sort(hash, bucket);
  }

  /** Stops asking for a job. It goes on counting as every key with its hash. */
  leaveUnknown(offset: number): void {
    this.#unask(offset);
  }

  /** Stops asking for a job that will not run, and deletes it if it waits. Returns whether it has waited. */
  dismiss(offset: number): boolean {
    const hash = this.#askedHashes.get(offset) ?? 0;
    const bucket = this.#buckets.get(hash);
    const slot = bucket === undefined ? EMPTY : this.#firstUnsorted(bucket, offset);
    this.#unask(offset);
    if (bucket === undefined || slot === EMPTY) return false;
    bucket.unsorted = this.#slots.withoutFirst(bucket.unsorted);
    this.#slots.delete(slot);
    this.#sort(hash, bucket);
    return true;
  }

  /** Moves jobs to their waitlists in the order of their arrival, until a fingerprint is missing. */
  #sort(hash: number, bucket: Bucket): void {
    const slots = this.#slots;
    while (bucket.unsorted !== EMPTY) {
      const slot = slots.first(bucket.unsorted);
      const offset = slots.offsets[slot] as number;
      const fingerprint = this.#fingerprints[slot] as number;
      if (isHeld(bucket) && (fingerprint === UNKNOWN || hasUnknownHolder(bucket))) {
        if (fingerprint === UNKNOWN) this.#ask(hash, offset);
        if (bucket.holder !== NOBODY && bucket.fingerprint === UNKNOWN) this.#ask(hash, bucket.holder);
        return;
      }
      bucket.unsorted = slots.withoutFirst(bucket.unsorted);
      const waitlist = waitlistOf(bucket, fingerprint);
      if (waitlist !== undefined) waitlist.waiting = slots.withLast(waitlist.waiting, slot);
      else {
        this.#unask(offset);
        this.#open(bucket, offset, fingerprint);
        this.#pass(slot);
      }
    }
    if (!isHeld(bucket)) this.#buckets.delete(hash);
  }

  #open(bucket: Bucket, holder: number, fingerprint: number): void {
    this.#size += 1;
    if (bucket.holder === NOBODY) {
      bucket.holder = holder;
      bucket.fingerprint = fingerprint;
      return;
    }
    const waitlist = { holder, fingerprint, waiting: EMPTY };
    bucket.others ??= { byHolder: new Map(), byFingerprint: new Map() };
    bucket.others.byHolder.set(holder, waitlist);
    if (fingerprint !== UNKNOWN) bucket.others.byFingerprint.set(fingerprint, waitlist);
  }

  #bucketOf(hash: number): Bucket {
    let bucket = this.#buckets.get(hash);
    if (bucket === undefined) {
      bucket = { holder: NOBODY, fingerprint: UNKNOWN, waiting: EMPTY, unsorted: EMPTY, others: undefined };
      this.#buckets.set(hash, bucket);
    }
    return bucket;
  }

  /** Returns the slot of the first unsorted job if it has this offset, otherwise `EMPTY`. */
  #firstUnsorted({ unsorted }: Bucket, offset: number): number {
    return unsorted !== EMPTY && this.#slots.offsets[this.#slots.first(unsorted)] === offset
      ? this.#slots.first(unsorted)
      : EMPTY;
  }

  #ask(hash: number, offset: number): void {
    this.asked.add(offset);
    this.#askedHashes.set(offset, hash);
  }

  #unask(offset: number): void {
    if (this.#askedHashes.size > 0 && this.#askedHashes.delete(offset)) this.asked.delete(offset);
  }
}

const isHeld = ({ holder, others }: Bucket): boolean =>
  holder !== NOBODY || (others !== undefined && others.byHolder.size > 0);

const hasUnknownHolder = ({ holder, fingerprint, others }: Bucket): boolean =>
  (holder !== NOBODY && fingerprint === UNKNOWN) ||
  (others !== undefined && others.byHolder.size > others.byFingerprint.size);

const waitlistHeldBy = (bucket: Bucket, offset: number): Waitlist | undefined =>
  bucket.holder === offset ? bucket : bucket.others?.byHolder.get(offset);

const waitlistOf = (bucket: Bucket, fingerprint: number): Waitlist | undefined =>
  bucket.holder !== NOBODY && bucket.fingerprint === fingerprint
    ? bucket
    : bucket.others?.byFingerprint.get(fingerprint);
