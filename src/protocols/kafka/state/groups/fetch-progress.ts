/**
 * Estimates how far a group has read a partition in which it has no committed offset. A fetch names no group, so a
 * member is recognized by its client id and host.
 */
import type { ReplicaSetId } from "../../../../base/ids.ts";
import type { Clock } from "../../../../base/ports.ts";
import type { ClusterView, TopicPartition } from "../../../../core/cluster/view.ts";
import { partitionKey } from "./inspect-group.ts";

export interface Client {
  readonly clientId: string;
  readonly clientHost: string;
}

/** A member of a group. */
export interface Reader extends Client {
  readonly memberId: string;
  /** The time since its last heartbeat. */
  readonly silentMs: number;
  /** The partitions that it may be reading. */
  readonly partitions: readonly TopicPartition[];
}

/** The members of one group. */
export interface Readers {
  /** When their partitions last changed, on the monotonic clock. Infinity during a rebalance. */
  readonly assignedMs: number;
  /** Returns all of them, or those with a client id. */
  readers(clientId?: string): Reader[];
}

export interface FetchesQuery extends TopicPartition {
  readonly groupId: string;
  readonly clientId: string;
  /** Older fetches do not count. */
  readonly withinMs: number;
}

/** The last fetches of one connection in a partition. */
export interface Fetches {
  readonly clientHost: string;
  readonly offset: number;
  /** The offset of the fetch before. */
  readonly previous?: number;
}

/** What brokers know about a client id in a partition. */
export interface FoundFetches {
  readonly connections: readonly Fetches[];
  /** The hosts of the members that have the partition in other groups. */
  readonly rivals: readonly string[];
}

/** Returns an offset; undefined for the start of the partition, and infinity if the partition does not count. */
export type PositionFor = (reader: Reader) => number | undefined;

export interface FetchProgressOptions {
  readonly groupId: string;
  readonly view: Pick<ClusterView, "partition" | "leader" | "isAlive">;
  readonly clock: Clock;
  /** Asks all brokers. Never rejects. */
  readonly findFetches: (queries: readonly FetchesQuery[]) => Promise<readonly FoundFetches[]>;
}

/** Clients send a heartbeat every 3 to 5 seconds by default, and commit every 5 seconds. */
export const CLIENT_INTERVAL_MS = 6_000;
/**
 * The longest wait for a partition in which a group shows neither commits nor fetches. A member also has this time for
 * its first commit, before its fetches release the partition of another member.
 */
export const UNKNOWN_MS_MAX = 30_000;
const CLIENT_ID_LENGTH_MAX = 255;

export const shortClientId = (clientId: string): string => clientId.slice(0, CLIENT_ID_LENGTH_MAX);

export const isActive = ({ silentMs }: Reader): boolean => silentMs < CLIENT_INTERVAL_MS;

export class FetchProgress {
  readonly #options: FetchProgressOptions;
  readonly #unknownSinceMs = new Map<ReplicaSetId | undefined, number>();
  #rewoundMs = Number.NEGATIVE_INFINITY;

  constructor(options: FetchProgressOptions) {
    this.#options = options;
  }

  /** Call it when a member asks for the group's offsets. It is about to seek, so earlier fetches prove nothing. */
  rewind(): void {
    this.#rewoundMs = this.#options.clock.monotonicMs();
  }

  /** Returns the group's position in each partition, as far as it concerns a member that waits for it. */
  async measure(partitions: readonly TopicPartition[], members: Readers): Promise<PositionFor[]> {
    const { groupId, clock, findFetches } = this.#options;
    const validSinceMs = (): number => Math.max(members.assignedMs, this.#rewoundMs);
    const sinceMs = validSinceMs();
    const withinMs = clock.monotonicMs() - sinceMs;
    const unknown = partitions.map((): PositionFor => () => undefined);
    if (partitions.length === 0 || withinMs < 0) return unknown;
    const byName = new Map(members.readers().flatMap((each) => each.partitions.map((at) => [partitionKey(at), each])));
    const owners = partitions.map((at) => byName.get(partitionKey(at)));
    const found = await findFetches(
      partitions.map((at, i) => ({ ...at, groupId, clientId: shortClientId(owners[i]?.clientId ?? ""), withinMs })),
    );
    if (validSinceMs() !== sinceMs) return unknown;
    const assignedForMs = clock.monotonicMs() - members.assignedMs;
    const isSettled = assignedForMs >= CLIENT_INTERVAL_MS;
    return partitions.map((at, i): PositionFor => {
      const owner = owners[i];
      const { connections, needed } = attribute(owner, found[i], isSettled);
      const offsets = connections.map(({ offset }) => offset);
      const isKnown = connections.length >= needed;
      if (this.#isGivenUp(at, { owner, isKnown, sinceMs })) return () => Math.min(...offsets);
      const received = lowestOfHighest(offsets, needed);
      // Java fetches once more before it returns records to its program. librdkafka fetches far ahead, and shows its
      // progress only by a commit. Both keep the order of their fetches, but only within one member.
      const previous = connections.flatMap((each) => each.previous ?? []);
      const handled = assignedForMs >= UNKNOWN_MS_MAX ? lowestOfHighest(previous, needed) : undefined;
      return ({ memberId }) => (memberId === owner?.memberId ? received : handled);
    });
  }

  /** The time does not run while a partition has no leader, or its owner may be dead. */
  #isGivenUp(
    at: TopicPartition,
    { owner, isKnown, sinceMs }: { owner: Reader | undefined; isKnown: boolean; sinceMs: number },
  ): boolean {
    const { view, clock } = this.#options;
    const id = view.partition(at)?.replicaSetId;
    const leader = id === undefined ? undefined : view.leader(id)?.nodeId;
    if (isKnown || leader === undefined || !view.isAlive(leader) || (owner !== undefined && !isActive(owner))) {
      this.#unknownSinceMs.delete(id);
      return false;
    }
    const nowMs = clock.monotonicMs();
    const unknownSinceMs = this.#unknownSinceMs.getOrInsert(id, nowMs);
    return nowMs - Math.max(unknownSinceMs, sinceMs) >= UNKNOWN_MS_MAX;
  }
}

/**
 * Returns the connections that may be those of a member. Members of other groups can look the same, and each of them
 * needs a connection too. Behind a proxy, a member may reach each broker from another host.
 */
function attribute(
  owner: Reader | undefined,
  found: FoundFetches | undefined,
  isSettled: boolean,
): { readonly connections: readonly Fetches[]; readonly needed: number } {
  if (owner === undefined || found === undefined) return { connections: [], needed: 1 };
  const connections = found.connections.filter(({ clientHost }) => clientHost === owner.clientHost);
  if (connections.length === 0 && isSettled) return { connections: found.connections, needed: 1 + found.rivals.length };
  return { connections, needed: 1 + found.rivals.filter((host) => host === owner.clientHost).length };
}

/** Further connections are ignored, because a member leaves an old offset behind when a leader changes. */
const lowestOfHighest = (offsets: readonly number[], count: number): number | undefined =>
  offsets.toSorted((a, b) => b - a)[count - 1];
