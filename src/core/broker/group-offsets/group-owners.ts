import { QuireError } from "../../../base/errors.ts";
import type { ReplicaSetId } from "../../../base/ids.ts";
import type { GroupInfo, GroupsView } from "../../cluster/group-info.ts";
import type { TopicPartition } from "../../cluster/view.ts";
import type { Deadlines, Expiring } from "../partition/deadlines.ts";

/** The part of a request that is compared with the owner of a partition. */
export interface OwnerRequest extends TopicPartition {
  readonly replicaSetId: ReplicaSetId;
  readonly group: string;
  /** Empty for a reset. */
  readonly memberId: string;
  readonly generation: number;
  /** If true, a reset has an effect only if the group has no committed offset in the partition. */
  readonly ifNone?: boolean;
  /** Present if a protocol commits. See `OffsetCommit`. */
  readonly direction?: "forward" | "any";
}

/**
 * The maximum time to wait for a generation that this broker does not know. The metadata normally reaches all brokers
 * within milliseconds.
 */
const AWAIT_MS_MAX = 1_000;

interface Waiter extends Expiring {
  readonly generation: number;
  readonly wake: () => void;
}

/**
 * Checks whether a member owns a partition, according to the cluster metadata that this broker has applied. The
 * metadata may be out of date. Only the next owner's claim in the partition's log excludes former owners with
 * certainty.
 */
export class GroupOwners {
  readonly #groups: GroupsView;
  readonly #deadlines: Deadlines;
  readonly #waiters = new Set<Waiter>();
  #unwatch: (() => void) | undefined;

  constructor(groups: GroupsView, deadlines: Deadlines) {
    this.#groups = groups;
    this.#deadlines = deadlines;
  }

  /**
   * Returns the group if the member in `request` owns the partition, or if `request` is a permitted reset.
   *
   * @throws QuireError GROUP_NOT_FOUND, GROUP_NOT_EMPTY, PARTITION_NOT_OWNED, STALE_GENERATION, NOT_READY
   */
  async check(request: OwnerRequest): Promise<GroupInfo> {
    if (request.generation > this.#groups.newestGeneration) await this.#untilKnown(request.generation);
    const { newestGeneration } = this.#groups;
    if (request.generation > newestGeneration) throw unknownGeneration(request, newestGeneration);
    const group = this.#groups.group(request.group);
    if (group === undefined) throw refusal("GROUP_NOT_FOUND", request, "the group does not exist");
    if (request.memberId !== "") checkOwner(request, group);
    else if (request.direction === undefined) checkReset(request, group);
    else checkUnowned(request, group);
    return group;
  }

  /** Ends all waits for unknown generations. */
  close(): void {
    for (const waiter of [...this.#waiters]) waiter.wake();
  }

  /** Waits until this broker knows `generation`, but for at most `AWAIT_MS_MAX`. */
  #untilKnown(generation: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        this.#waiters.delete(waiter);
        slot.delete(waiter);
        if (this.#waiters.size === 0) this.#stopWatching();
        resolve();
      };
      const waiter: Waiter = { generation, wake, expire: wake };
      const slot = this.#deadlines.add(waiter, AWAIT_MS_MAX);
      this.#waiters.add(waiter);
      this.#unwatch ??= this.#groups.watchGroups(() => this.#wake());
    });
  }

  #wake(): void {
    const { newestGeneration } = this.#groups;
    for (const waiter of [...this.#waiters]) if (waiter.generation <= newestGeneration) waiter.wake();
  }

  #stopWatching(): void {
    this.#unwatch?.();
    this.#unwatch = undefined;
  }
}

/**
 * Whether `generation` belongs to a deleted group. A newer group with the same name does not inherit the offsets of the
 * deleted one.
 */
export const isDeletedGroup = (groups: GroupsView, group: string, generation: number): boolean =>
  generation <= (groups.group(group)?.begunAfter ?? groups.newestGeneration);

function checkOwner(request: OwnerRequest, { owners, begunAfter }: GroupInfo): void {
  const owner = owners.get(request.replicaSetId);
  if (owner?.memberId === request.memberId && owner.generation === request.generation) return;
  if (request.generation <= begunAfter) throw staleGeneration(request, begunAfter + 1);
  if (owner !== undefined && owner.generation > request.generation) throw staleGeneration(request, owner.generation);
  throw refusal(
    "PARTITION_NOT_OWNED",
    request,
    owner === undefined ? "no member owns it at the moment" : "another member owns it",
  );
}

/** Checks a commit that a protocol makes without an owner. */
function checkUnowned(request: OwnerRequest, { protocol, owners, begunAfter, generation }: GroupInfo): void {
  if (request.generation <= begunAfter) throw staleGeneration(request, begunAfter + 1);
  if (protocol === undefined || request.generation > generation)
    throw refusal("PARTITION_NOT_OWNED", request, "other consumers have taken the group over");
  if (owners.has(request.replicaSetId)) throw refusal("PARTITION_NOT_OWNED", request, "a member owns it");
}

function checkReset(request: OwnerRequest, { members, owners, generation }: GroupInfo): void {
  if (request.ifNone === true && !owners.has(request.replicaSetId) && request.generation <= generation) return;
  if (members.size > 0) {
    throw refusal(
      "GROUP_NOT_EMPTY",
      request,
      `the group has ${members.size} members, and offsets are reset only while it has none; stop its consumers first`,
    );
  }
  if (request.generation < generation) throw staleGeneration(request, generation);
  if (request.generation > generation)
    throw refusal("PARTITION_NOT_OWNED", request, `the group's newest generation is ${generation}`);
}

/** Returns the error for a request whose generation is out of date. */
export const staleGeneration = (request: Omit<OwnerRequest, "replicaSetId">, current: number): QuireError =>
  refusal(
    "STALE_GENERATION",
    request,
    `the partition has a newer owner, of generation ${current}; release it and follow the newest assignment`,
    {
      currentGeneration: current,
    },
  );

const unknownGeneration = (request: OwnerRequest, newest: number): QuireError =>
  refusal(
    "NOT_READY",
    request,
    `this broker knows generations up to ${newest} only; try again in a moment`,
    { newestGeneration: newest },
    100,
  );

function refusal(
  reason: "GROUP_NOT_FOUND" | "GROUP_NOT_EMPTY" | "PARTITION_NOT_OWNED" | "STALE_GENERATION" | "NOT_READY",
  { topic, partition, group, memberId, generation }: Omit<OwnerRequest, "replicaSetId">,
  why: string,
  details: Readonly<Record<string, number>> = {},
  retryAfterMs?: number,
): QuireError {
  const requester = memberId === "" ? "a reset" : `member ${memberId}`;
  return new QuireError(
    reason,
    `${topic}/${partition} refused ${requester} of group ${group} in generation ${generation}: ${why}`,
    {
      details: { topic, partition, group, memberId, generation, ...details },
      ...(retryAfterMs !== undefined && { retryAfterMs }),
    },
  );
}
