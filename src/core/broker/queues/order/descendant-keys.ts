import type { Timer } from "../../../../base/ports.ts";
import type { Dispatcher } from "../dispatch/dispatcher.ts";
import type { JobFinder } from "../dispatch/job-finder.ts";
import type { KeyOrder } from "../dispatch/key-order.ts";
import type { Descendant } from "../state/order-steps.ts";
import { KeySet } from "./key-set.ts";
import { needsKey } from "./key-states.ts";
import { LateTurns } from "./late-turns.ts";
import type { HeldKeysAnswer, HeldKeysRequest, LateKey } from "./order-port.ts";
import type { ReadyTimes } from "./ready-times.ts";
import { relativeAt } from "./relative-at.ts";

/** An ancestor with more keys of one descendant holds all of them. */
const HELD_KEYS_MAX = 50_000;
/** While only the number of remaining jobs changes, the descendant learns it this often. */
const PROGRESS_MS = 1_000;
/**
 * A job waits this long for a descendant that does not ask, before the ancestor asks whether it has passed. A log that
 * has lost its end may have jobs again, which would otherwise wait for ever.
 */
const SILENCE_MS = 5_000;

interface Waiter {
  readonly obeyed: string | undefined;
  readonly sinceMs: number;
  readonly timer: Timer;
  readonly resolve: (answer: HeldKeysAnswer) => void;
}

export interface DescendantKeysParts {
  readonly dispatcher: Dispatcher;
  readonly times: ReadyTimes;
  /** Whether a job waits for a late job of an ancestor. */
  readonly isStuck: (offset: number, hash: number) => boolean;
  readonly changed: () => void;
}

/** How far the due jobs of a partition have joined their keys. */
export type Found = Pick<JobFinder, "foundTo" | "isReplaying">;

export const hasPassedFence = ({ state }: Dispatcher, fence: number): boolean =>
  state.nextUnfinished(0) >= fence && state.dead.offsets.next(0) >= fence;

/** One version of the held keys. */
interface Told {
  /** The keys of which the descendant must begin no job at all. */
  readonly keys: KeySet;
  readonly answer: Pick<Exclude<HeldKeysAnswer, "passed">, "held" | "late" | "stuck">;
  readonly text: string;
}

function toldOf(
  hashes: readonly number[] | undefined,
  late: readonly LateKey[] = [],
  stuck: readonly number[] = [],
): Told {
  const lateHashes = new Set(late.map(([hash]) => hash));
  const held = hashes === undefined ? KeySet.ALL : KeySet.of(hashes);
  const answer = {
    held: held.encode(),
    ...(late.length > 0 && { late }),
    ...(stuck.length > 0 && { stuck: KeySet.of(stuck).encode() }),
  };
  const keys =
    hashes === undefined || late.length === 0 ? held : KeySet.of(hashes.filter((hash) => !lateHashes.has(hash)));
  return { keys, answer, text: JSON.stringify(answer) };
}

/** A new leader holds all keys while it examines its records. That ends by itself, so no key is stuck. */
function toldWhileReplaying(): Told {
  const answer = { held: KeySet.ALL.encode(), stuck: KeySet.NONE.encode() };
  return { keys: KeySet.ALL, answer, text: JSON.stringify(answer) };
}

/** Tells one descendant which of its keys the jobs before its fence need, and knows which it has given up. */
export class DescendantKeys {
  readonly descendant: Descendant;
  readonly #dispatcher: Dispatcher;
  readonly #changed: () => void;
  readonly #isStuck: DescendantKeysParts["isStuck"];
  readonly #times: ReadyTimes;
  readonly #turns: LateTurns;
  /** Distinguishes the versions of this object from those of earlier leaders. */
  readonly #id: string;
  #versions = 0;
  /** The held keys of the newest version. */
  #told: Told = toldWhileReplaying();
  /** The keys that the descendant has confirmed, and that were in every version since. */
  #taken = KeySet.NONE;
  #busy = KeySet.NONE;
  #waiter: Waiter | undefined;
  /** The remaining jobs in the last answer. */
  #remaining: number | undefined;
  /** Runs while a job waits and the descendant does not ask. */
  #silence: Timer | undefined;
  /** Whether the descendant has stopped asking for good. Jobs before the fence then exist only after a loss of data. */
  #isLeft = false;

  constructor(descendant: Descendant, { dispatcher, times, isStuck, changed }: DescendantKeysParts) {
    this.#isStuck = isStuck;
    this.#times = times;
    this.#turns = new LateTurns({ dispatcher, times, changed });
    this.#changed = changed;
    this.descendant = descendant;
    this.#dispatcher = dispatcher;
    this.#id = dispatcher.partition.services.random.uuid();
  }

  get isAsked(): boolean {
    return this.#waiter !== undefined;
  }

  /** Whether a job must wait, because the descendant may run a job with its key. */
  holdsBack(offset: number, hash: number): boolean {
    if (offset >= this.descendant.fence || !this.#isMoved(hash) || this.#isLeft) return false;
    if (this.#taken.has(hash) && !this.#busy.has(hash) && !this.#turns.mustWait(offset)) return false;
    if (this.#waiter === undefined) this.#watchSilence();
    return true;
  }

  /** Notes what the descendant has given up. The answer waits for `look`. */
  ask({ obeyed, waitMs }: HeldKeysRequest): Promise<HeldKeysAnswer> {
    const { clock } = this.#dispatcher.partition.services;
    this.endWaits();
    this.#isLeft = false;
    if (obeyed?.version === this.#version) {
      this.#taken = this.#told.keys;
      this.#busy = KeySet.decode(obeyed.busy);
      this.#turns.confirm((hash) => this.#busy.has(hash));
    }
    return new Promise((resolve) => {
      const timer = clock.after(waitMs, () => this.#answer());
      this.#waiter = { obeyed: obeyed?.version, sinceMs: clock.monotonicMs(), timer, resolve };
    });
  }

  /** Answers if there is news. Returns the number of visited keys and jobs. */
  look(keys: KeyOrder, { foundTo, isReplaying }: Found): number {
    const waiter = this.#waiter;
    if (waiter === undefined) return 0;
    const dispatcher = this.#dispatcher;
    const { state, partition } = dispatcher;
    const { fence } = this.descendant;
    if (hasPassedFence(dispatcher, fence)) {
      this.#resolve("passed");
      this.#changed();
      return 0;
    }
    // An expired job has left its key already, but the next leader may run it unless its end is committed.
    if (dispatcher.unfit.hasAnyBefore(fence)) return 0;
    const isKnown = state.nextUnfinished(foundTo) >= fence;
    const visits = isKnown ? this.#holdNeeded(keys) : 0;
    if (!isKnown) {
      // After the replay, late jobs stop waiting for their turns. Otherwise they could fill the look-ahead for ever.
      this.#turns.update(isReplaying ? new Map() : undefined);
      this.#hold(isReplaying ? toldWhileReplaying() : toldOf(undefined));
    }
    const isProgressDue = partition.services.clock.monotonicMs() - waiter.sinceMs >= PROGRESS_MS;
    if (waiter.obeyed !== this.#version || (isProgressDue && state.countUnfinished(0, fence) !== this.#remaining))
      this.#answer();
    return visits;
  }

  /** Answers the waiting request now. */
  endWaits(): void {
    this.#silence?.cancel();
    this.#silence = undefined;
    this.#answer();
  }

  #watchSilence(): void {
    if (this.#silence !== undefined) return;
    const { partition, group } = this.#dispatcher;
    const request = { kind: "has-passed", group: group.info.id, ancestor: partition.partition } as const;
    const check = async (): Promise<void> => {
      // After a failure, the jobs go on waiting, and the question is repeated.
      const hasPassed = await partition.services
        .queueCluster()
        .askRelative({ ...request, ...relativeAt(partition, this.descendant.partition) })
        .catch(() => false);
      if (this.#silence !== silence) return;
      this.#silence = undefined;
      this.#isLeft = hasPassed;
      this.#changed();
    };
    const silence = partition.services.clock.after(SILENCE_MS, () => void check());
    this.#silence = silence;
  }

  #answer(): void {
    if (this.#waiter === undefined) return;
    this.#remaining = this.#dispatcher.state.countUnfinished(0, this.descendant.fence);
    this.#resolve({
      version: this.#version,
      ...(this.#waiter.obeyed !== this.#version && this.#told.answer),
      remaining: this.#remaining,
    });
  }

  get #version(): string {
    return `${this.#id} ${this.#versions}`;
  }

  #isMoved(hash: number): boolean {
    return (hash & 0x7fffffff) % this.descendant.divisor === this.descendant.partition;
  }

  /** Returns the number of visited keys and jobs. */
  #holdNeeded(keys: KeyOrder): number {
    let visits = keys.size;
    const next = new Map<number, number>();
    const isNeeded = (offset: number, hash: number): boolean => {
      visits += 1;
      if (offset < this.descendant.fence && needsKey(this.#dispatcher, offset)) next.set(hash, offset);
      return next.has(hash);
    };
    const hashes = keys.hashesWith((hash) => this.#isMoved(hash), isNeeded, {
      countMax: HELD_KEYS_MAX,
      areHolders: false,
    });
    this.#turns.update(hashes && next);
    const stuck = hashes?.filter((hash) => this.#isStuck(next.get(hash) as number, hash));
    const late = new Map(this.#turns.waiting);
    if (late.size > 0) visits += this.#lowerToEarliest(late, keys);
    this.#hold(toldOf(hashes, [...late], stuck));
    return visits;
  }

  /**
   * Lowers the time of each late key to that of the earliest job in its waitlist. A job that an open transaction has
   * hidden can stand behind a late job, and the descendant must not overtake it. Returns the number of visited keys and
   * jobs.
   */
  #lowerToEarliest(late: Map<number, number>, keys: KeyOrder): number {
    let visits = keys.size;
    const isEarliest = (offset: number, hash: number): boolean => {
      visits += 1;
      if (offset >= this.descendant.fence || !needsKey(this.#dispatcher, offset)) return false;
      const { ms, isLate } = this.#times.of(offset);
      // A job that is not late precedes every job after the fence.
      late.set(hash, isLate ? Math.min(ms, late.get(hash) as number) : 0);
      return !isLate;
    };
    keys.hashesWith((hash) => late.has(hash), isEarliest, { countMax: late.size, areHolders: false });
    return visits;
  }

  #hold(told: Told): void {
    if (told.text === this.#told.text) return;
    const { keys } = told;
    this.#versions += 1;
    this.#told = told;
    this.#taken = this.#taken.intersection(keys);
  }

  #resolve(answer: HeldKeysAnswer): void {
    this.#waiter?.timer.cancel();
    this.#waiter?.resolve(answer);
    this.#waiter = undefined;
  }
}
