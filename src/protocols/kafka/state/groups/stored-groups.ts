import { parseJsonInSlices } from "../../../../base/algorithms/parse-json-in-slices.ts";
import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import type { LogIndex, ReplicaSetId } from "../../../../base/ids.ts";
import { KIB, kafkaGroupLimits } from "../../../../base/limits.ts";
import type { Frame } from "../../../../base/records/frame.ts";
import { finish, type Sliced, visitEach } from "../../../../base/scheduler/sliced.ts";
import { type TransactionId, transactionName } from "../../../../base/transaction-id.ts";
import { corruptEntry, readEntrySteps } from "../../../../core/broker/formats/corrupt-entry.ts";
import { checkVersion } from "../../../../core/broker/formats/job-index.ts";
import {
  CoordinatedOffsets,
  type GroupOffsetList,
} from "../../../../core/broker/transactions/participant/coordinated-offsets.ts";
import { jsonInSlices, SavedRows, type Saving } from "../../../../core/cluster/metadata/saved-rows.ts";
import type { GroupStep, GroupStepResult } from "./group-steps.ts";
import {
  copyOf,
  fromRow,
  type GroupRow,
  groupBytes,
  isHeld,
  memberBytes,
  membershipBytes,
  type Offsets,
  offsetBytes,
  type StoredGroup,
  type StoredOffset,
  textBytes,
  toRow,
} from "./stored-group.ts";

type Step<Kind extends GroupStep["kind"]> = GroupStep & { readonly kind: Kind };

/** A transaction that holds offsets. */
export interface Holder extends TransactionId {
  readonly groups: Set<string>;
}

interface Snapshot {
  readonly groups: readonly GroupRow[];
  readonly holders: readonly (TransactionId & { readonly groups: string[] })[];
}

const ENTRY_VERSION = 1;
/** A state below this accounted size is encoded within a few milliseconds. */
const SLICED_BYTES_MIN = 256 * KIB;

/** The replicated state of a partition of `$groups`: the members and offsets of its groups. */
export class StoredGroups extends CoordinatedOffsets {
  readonly #groups = new Map<string, StoredGroup>();
  readonly #holders = new Map<string, Holder>();
  #bytes = 0;
  #newestPartition: ReplicaSetId | undefined;
  #newHolders: Holder[] = [];
  /** The results of the steps in the last applied entry. */
  results: readonly GroupStepResult[] = [];

  get groups(): ReadonlyMap<string, Readonly<StoredGroup>> {
    return this.#groups;
  }

  /** The open transactions, by `transactionName`. */
  get holders(): ReadonlyMap<string, Holder> {
    return this.#holders;
  }

  /** The open transactions whose first hold is in the last applied entry. */
  get newHolders(): readonly Holder[] {
    return this.#newHolders.filter((holder) => this.#holders.get(transactionName(holder)) === holder);
  }

  /** No committed or held offset belongs to a partition with a higher id. Not part of the state. */
  get newestPartition(): ReplicaSetId | undefined {
    return this.#newestPartition;
  }

  /** The sum of `groupBytes`. */
  get bytes(): number {
    return this.#bytes;
  }

  get isEmpty(): boolean {
    return this.#groups.size === 0 && this.#holders.size === 0;
  }

  apply({ body, index }: Pick<Frame, "body" | "index">): void {
    checkVersion("an entry of Kafka's groups", body[0] ?? 0, ENTRY_VERSION);
    const steps = readEntrySteps(body) as GroupStep[];
    this.#newHolders = [];
    try {
      this.results = steps.map((step) => this.step(step, index));
    } catch (cause) {
      throw cause instanceof TypeError ? corruptEntry("a step of a group lacks a field", cause) : cause;
    }
  }

  endTransaction({ producerId, epoch }: TransactionId, commit: boolean, index: LogIndex): void {
    this.step({ kind: "end", producerId, epoch, commit }, index);
  }

  listOffsets(): GroupOffsetList[] {
    const rowsOf = (offsets: Offsets): GroupOffsetList["offsets"] =>
      [...offsets].map(([id, { offset }]) => [id, offset]);
    return [...this.#groups].flatMap(([group, { offsets, held }]) => [
      { group, offsets: rowsOf(offsets) },
      ...[...held].map(([transaction, some]) => ({ group, transaction, offsets: rowsOf(some) })),
    ]);
  }

  /** Applies one step of the entry at log index `index`. */
  step(step: GroupStep, index: number): GroupStepResult {
    switch (step.kind) {
      case "members":
        return this.#changeMembers(step);
      case "commit":
      case "hold":
        return this.#putOffsets(step, index);
      case "end":
        this.#end(step);
        return "done";
      case "delete-offsets":
        this.#deleteOffsets(step);
        return "done";
      case "delete":
        this.#delete(step.group, step.ifUnused);
        return "done";
      default:
        throw corruptEntry("it has an unknown step of a group");
    }
  }

  encode(): Buffer {
    return Buffer.from(JSON.stringify(this.#saved([...this.#groups])));
  }

  encodeInSlices(): Sliced<Buffer> | undefined {
    if (this.#bytes < SLICED_BYTES_MIN) return undefined;
    return jsonInSlices(this.#saved(Array.from(this.#groups, ([id, group]) => [id, copyOf(group)])));
  }

  #saved(groups: readonly (readonly [string, StoredGroup])[]): Saving<Snapshot> {
    const holders = [...this.#holders.values()].map((holder) => ({ ...holder, groups: [...holder.groups] }));
    return { groups: SavedRows.of(groups, ([id, group]) => toRow(id, group)), holders };
  }

  decode(content: Buffer): void {
    finish(this.#read(JSON.parse(content.toString())))();
  }

  *decodeInSlices(content: Buffer): Sliced<() => void> {
    return yield* this.#read((yield* parseJsonInSlices(content)) as Snapshot);
  }

  /** Returns the function that replaces the state. */
  *#read({ groups: rows, holders }: Snapshot): Sliced<() => void> {
    const read = new StoredGroups();
    yield* visitEach(rows, (row) => {
      const group = fromRow(row);
      read.#groups.set(row.id, group);
      read.#bytes += groupBytes(row.id, group);
      for (const some of [group.offsets, ...group.held.values()]) read.#notePartitions(some);
    });
    return () => {
      this.clear();
      for (const [id, group] of read.#groups) this.#groups.set(id, group);
      for (const holder of holders)
        this.#holders.set(transactionName(holder), { ...holder, groups: new Set(holder.groups) });
      this.#bytes = read.#bytes;
      this.#newestPartition = read.#newestPartition;
    };
  }

  clear(): void {
    this.#groups.clear();
    this.#holders.clear();
    this.#bytes = 0;
    this.#newestPartition = undefined;
  }

  #notePartitions(offsets: Offsets): void {
    for (const id of offsets.keys()) if (id > (this.#newestPartition ?? -1)) this.#newestPartition = id;
  }

  /**
   * Counts the growth of a group, and creates the group if necessary. Returns undefined without room. A step that needs
   * no more room is never refused.
   *
   * @param mayExceed called only if there is no room; returns whether the step succeeds nevertheless
   */
  #grow(id: string, bytes: number, mayExceed: () => boolean): StoredGroup | undefined {
    const known = this.#groups.get(id);
    const growth = known === undefined ? bytes + textBytes(id) : bytes;
    if (growth > 0 && this.#bytes + growth > kafkaGroupLimits.storedBytesPerCoordinator && !mayExceed())
      return undefined;
    this.#bytes += growth;
    if (known !== undefined) return known;
    const group = { membership: undefined, offsets: new Map(), held: new Map() };
    this.#groups.set(id, group);
    return group;
  }

  #changeMembers({
    group: id,
    type,
    protocolType,
    head: headValue,
    put: putValues,
    remove,
    nowMs,
  }: Step<"members">): GroupStepResult {
    const before = this.#groups.get(id)?.membership;
    const head = JSON.stringify(headValue ?? null);
    const put = new Map(putValues.map(([memberId, member]) => [memberId, JSON.stringify(member)]));
    const kept = before?.type === type && remove !== "others" ? before : undefined;
    const members = kept?.members ?? new Map<string, string>();
    const gone = new Set(
      [...(remove === "others" ? [] : remove), ...put.keys()].filter((memberId) => members.has(memberId)),
    );
    const freed =
      kept === undefined
        ? membershipBytes(before)
        : memberBytes(kept.protocolType, kept.head) +
          sumOf(gone, (memberId) => memberBytes(memberId, members.get(memberId) as string));
    const staying = members.size - gone.size + put.size;
    // If members only leave, the others may need more room for those partitions, which nobody would read after a
    // refusal.
    const isRemoval =
      before !== undefined &&
      staying < before.members.size &&
      [...put.keys()].every((memberId) => before.members.has(memberId));
    const group = this.#grow(
      id,
      membershipBytes({ type, protocolType, head, members: put, changedMs: nowMs }) - freed,
      () => isRemoval,
    );
    if (group === undefined) return "full";
    for (const memberId of gone) if (!put.has(memberId)) members.delete(memberId);
    for (const [memberId, json] of put) members.set(memberId, json);
    group.membership = { type, protocolType, head, members, changedMs: nowMs };
    return "done";
  }

  #putOffsets(step: Step<"commit" | "hold">, index: number): GroupStepResult {
    const name = step.kind === "hold" ? transactionName(step) : undefined;
    const known = this.#groups.get(step.group);
    const offsets: Offsets = (name === undefined ? known?.offsets : known?.held.get(name)) ?? new Map();
    const put: Offsets = new Map();
    for (const { replicaSetId, offset, leaderEpoch, metadata, retentionMs } of step.offsets) {
      put.set(replicaSetId, {
        replicaSetId,
        offset,
        leaderEpoch,
        metadata,
        retentionMs,
        committedMs: step.nowMs,
        index,
      });
    }
    if (put.size === 0) return "done";
    const group = this.#grow(
      step.group,
      sumOf(put, ([partition, offset]) => offsetBytes(offset) - bytesIfAny(offsets.get(partition))),
      () => known !== undefined && replacesOnly(known, put, offsets),
    );
    if (group === undefined) return "full";
    this.#notePartitions(put);
    for (const [partition, offset] of put) (name === undefined ? group.offsets : offsets).set(partition, offset);
    if (step.kind === "commit" || name === undefined) return "done";
    group.held.set(name, offsets);
    (this.#holders.get(name) ?? this.#addHolder(step)).groups.add(step.group);
    return "done";
  }

  #addHolder({ producerId, epoch }: TransactionId): Holder {
    const holder = { producerId, epoch, groups: new Set<string>() };
    this.#holders.set(transactionName(holder), holder);
    this.#newHolders.push(holder);
    return holder;
  }

  #end(step: Step<"end">): void {
    const name = transactionName(step);
    for (const id of this.#holders.get(name)?.groups ?? []) {
      const group = this.#groups.get(id);
      if (group === undefined) continue;
      for (const [partition, held] of group.held.get(name) ?? []) {
        const committed = group.offsets.get(partition);
        // As in Kafka, the order of the requests decides, and not the order in which transactions end.
        const counts = step.commit && (committed === undefined || committed.index <= held.index);
        this.#bytes -= bytesIfAny(counts ? committed : held);
        if (counts) group.offsets.set(partition, held);
      }
      group.held.delete(name);
      if (group.membership === undefined) this.#delete(id, true);
    }
    this.#holders.delete(name);
  }

  #deleteOffsets({ group: id, partitions, throughIndex }: Step<"delete-offsets">): void {
    const group = this.#groups.get(id);
    if (group === undefined) return;
    for (const offsets of throughIndex === undefined ? [group.offsets, ...group.held.values()] : [group.offsets]) {
      for (const partition of partitions) {
        const offset = offsets.get(partition);
        if (offset === undefined || offset.index > (throughIndex ?? offset.index)) continue;
        this.#bytes -= offsetBytes(offset);
        offsets.delete(partition);
      }
    }
  }

  #delete(id: string, ifUnused: boolean): void {
    const group = this.#groups.get(id);
    if (group === undefined) return;
    if (ifUnused && (group.offsets.size > 0 || group.held.size > 0 || (group.membership?.members.size ?? 0) > 0))
      return;
    this.#bytes -= groupBytes(id, group);
    this.#groups.delete(id);
  }
}

const bytesIfAny = (offset: StoredOffset | undefined): number => (offset === undefined ? 0 : offsetBytes(offset));

/**
 * Whether a hold needs room only until its transaction ends. Only one transaction at a time can hold an offset in this
 * way, which bounds the excess.
 *
 * @param own the offsets that the transaction holds already
 */
const replacesOnly = (group: StoredGroup, put: Offsets, own: Offsets): boolean =>
  [...put].every(
    ([partition, offset]) =>
      offsetBytes(offset) <= bytesIfAny(group.offsets.get(partition)) &&
      (own.has(partition) || !isHeld(group, partition)),
  );
