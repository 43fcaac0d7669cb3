import { ancestorsOf } from "../../../../../base/topics/growth.ts";
import type { TopicPartition } from "../../../../../core/cluster/view.ts";
import type { Routing } from "../../../../../server/routing/routing.ts";
import type { Peer, RemotingEdge } from "../edge.ts";
import type { GroupQueue } from "./offset-writer.ts";
import { pullLimits } from "./pull-limits.ts";

interface Position {
  /** The offset of the latest pull. Undefined while that is a start which the broker may still correct. */
  offset: number | undefined;
  readonly firstPullMs: number;
  lastPullMs: number;
}

interface AskedStart {
  /** The lowest answer, because several groups can share a connection. */
  readonly offset: number;
  readonly askedMs: number;
}

const slot = (): { positions?: QueuePositions } => ({});

export function queuePositionsOf({ routing }: RemotingEdge, peer: Peer): QueuePositions {
  const state = peer.state(slot);
  state.positions ??= new QueuePositions(routing);
  return state.positions;
}

/**
 * Where one connection is in the queues of topics that have grown. A consumer that stores no offsets with its group
 * shows its progress only by its pulls.
 */
export class QueuePositions {
  readonly #routing: Routing;
  readonly #positions = new Map<string, Position>();
  /** These requests name no group. */
  readonly #starts = new Map<string, AskedStart>();

  constructor(routing: Routing) {
    this.#routing = routing;
  }

  /** Notes the answer to a request for the end of a queue, or for the offset at a time. */
  noteStart(at: TopicPartition, offset: number): void {
    if (!this.#hasGrown(at)) return;
    const lowest = Math.min(offset, this.#starts.get(queueKeyOf(at))?.offset ?? offset);
    setBounded(this.#starts, queueKeyOf(at), { offset: lowest, askedMs: this.#routing.clock.monotonicMs() });
  }

  notePull(pull: GroupQueue & { readonly offset: number }): void {
    if (!this.#hasGrown(pull)) return;
    const nowMs = this.#routing.clock.monotonicMs();
    const position = this.#positions.get(keyOf(pull)) ?? { offset: undefined, firstPullMs: nowMs, lastPullMs: nowMs };
    const start = this.#starts.get(queueKeyOf(pull));
    const isAskedStart = position.offset === undefined && start !== undefined && pull.offset >= start.offset;
    const isChild = ancestorsOf(this.#routing.view.topic(pull.topic) ?? {}, pull.partition).length > 0;
    if (!isAskedStart || !isChild) position.offset = pull.offset;
    position.lastPullMs = nowMs;
    setBounded(this.#positions, keyOf(pull), position);
  }

  /** Whether the consumer pulls from a start that it has asked for, and that `acceptStart` has not accepted. */
  isStarting(at: GroupQueue): boolean {
    const position = this.#positions.get(keyOf(at));
    return position !== undefined && position.offset === undefined;
  }

  acceptStart(pull: GroupQueue & { readonly offset: number }): void {
    const position = this.#positions.get(keyOf(pull));
    if (position !== undefined) position.offset ??= pull.offset;
  }

  /**
   * Whether the consumer has begun an ancestor together with the queue that it is starting. Otherwise it had a position
   * there before. Undefined until it has asked for the ancestor or pulled it.
   */
  beginsWith(child: GroupQueue, ancestor: number): boolean | undefined {
    const at = { ...child, partition: ancestor };
    const childMs = this.#starts.get(queueKeyOf(child))?.askedMs ?? 0;
    const ancestorMs = this.#starts.get(queueKeyOf(at))?.askedMs;
    const pulledMs = this.#positions.get(keyOf(at))?.firstPullMs;
    if (ancestorMs === undefined) return pulledMs === undefined ? undefined : false;
    // A push consumer asks for all starts before its first pull. A lite pull consumer has a thread for each queue.
    return (pulledMs ?? childMs) >= childMs || Math.abs(childMs - ancestorMs) <= pullLimits.sameStartMs;
  }

  /** Returns the offset of the latest pull, unless that is older than `ageMsMax`. */
  offsetOf(at: GroupQueue, ageMsMax = Number.POSITIVE_INFINITY): number | undefined {
    const position = this.#positions.get(keyOf(at));
    const isRecent = position !== undefined && this.#routing.clock.monotonicMs() - position.lastPullMs <= ageMsMax;
    return isRecent ? position.offset : undefined;
  }

  #hasGrown({ topic }: TopicPartition): boolean {
    return this.#routing.view.topic(topic)?.growths !== undefined;
  }
}

const queueKeyOf = ({ topic, partition }: TopicPartition): string => `${topic} ${partition}`;

const keyOf = ({ group, topic, partition }: GroupQueue): string => `${group} ${topic} ${partition}`;

/** Forgets the entry that was set longest ago, if the map has one for each cursor that a connection may have. */
function setBounded<Value>(map: Map<string, Value>, key: string, value: Value): void {
  map.delete(key);
  const [oldest] = map.size >= pullLimits.connection.cursors ? map.keys() : [];
  if (oldest !== undefined) map.delete(oldest);
  map.set(key, value);
}
