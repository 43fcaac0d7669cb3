import { describeDisk } from "../../../base/cluster/disk-health.ts";
import { QuireError } from "../../../base/errors.ts";
import type { NodeId } from "../../../base/ids.ts";
import { readOnlyTopic } from "../../../base/refusals.ts";
import { isOpen } from "../../../base/topics/growth.ts";
import type { ClusterView, TopicPartition } from "../../cluster/view.ts";
import type { Replica } from "../../replica/replica-ports.ts";

export interface RoomOptions {
  readonly view: Pick<ClusterView, "self" | "topic">;
  /** Returns whether this broker's disk has room for this many more bytes, and reserves them if so. */
  readonly hasRoom: (bytes: number) => boolean;
  /**
   * Whether the disk of another broker has room, according to its latest announcement. True while that broker is not
   * connected.
   */
  readonly hasRoomAt: (broker: NodeId) => boolean;
  /** Whether another broker is connected to this one. */
  readonly isAlive: (broker: NodeId) => boolean;
  /** Whether this broker's disk has only just become full, so that its leaderships may be about to move. */
  readonly isHandingOver?: (() => boolean) | undefined;
}

/**
 * Refuses a batch unless W replicas, including this one, have free disk space. A batch that cannot be committed would
 * also block the entries after it, such as a `trim` entry that frees space. A broker that is down counts as having
 * space, unless the disk of another replica is full. Every source of records calls this, so it also refuses those of a
 * read-only topic, and those of a child whose parent has no recorded fence.
 */
export function checkRoom(options: RoomOptions, at: TopicPartition, bytes: number, { configuration }: Replica): void {
  const topic = options.view.topic(at.topic);
  if (topic?.isReadOnly) throw readOnlyTopic(at.topic);
  if (topic?.growths !== undefined && !isOpen(topic, at.partition)) throw notOpen(at);
  checkVoters(options, at, configuration);
  if (configuration.incoming !== undefined) checkVoters(options, at, configuration.incoming);
  if (options.hasRoom(bytes)) return;
  const { view, isAlive, hasRoomAt, isHandingOver } = options;
  const others = configuration.voters.filter(
    ({ nodeId }) => nodeId !== view.self && isAlive(nodeId) && hasRoomAt(nodeId),
  );
  throw others.length >= configuration.w && isHandingOver?.() === true
    ? handingOver(at, view.self)
    : diskFull(at, [view.self]);
}

/** Some protocols pass DISK_FULL on to their clients, but all of them wait for another leader. */
const handingOver = ({ topic, partition }: TopicPartition, self: NodeId): QuireError =>
  new QuireError(
    "NOT_READY",
    `${describeDisk(self, "full")}, and ${topic}/${partition} is getting another leader; try again in a moment`,
    { details: { topic, partition }, retryAfterMs: 50 },
  );

function checkVoters(
  { hasRoomAt, isAlive, view }: RoomOptions,
  at: TopicPartition,
  { voters, w }: Pick<Replica["configuration"], "voters" | "w">,
): void {
  let full: NodeId[] | undefined;
  for (const { nodeId } of voters) if (nodeId !== view.self && !hasRoomAt(nodeId)) full = [...(full ?? []), nodeId];
  if (full === undefined) return;
  const available = voters.filter(({ nodeId }) => nodeId === view.self || (isAlive(nodeId) && hasRoomAt(nodeId)));
  if (available.length < w) throw diskFull(at, full);
}

function diskFull({ topic, partition }: TopicPartition, brokers: readonly NodeId[]): QuireError {
  const disks =
    brokers.length === 1 ? `the disk of broker ${brokers[0]} is` : `the disks of brokers ${brokers.join(", ")} are`;
  return new QuireError(
    "DISK_FULL",
    `${disks} nearly full, and ${topic}/${partition} accepts no records; reads continue. ` +
      "Free space, shorten the retention time or add disk space",
    {
      details: { topic, partition, brokers: brokers.join(",") },
      retryAfterMs: 1_000,
    },
  );
}

const notOpen = ({ topic, partition }: TopicPartition): QuireError =>
  new QuireError(
    "NOT_READY",
    `${topic}/${partition} is new, and accepts records when the fence of its parent is recorded; try again in a moment`,
    { details: { topic, partition }, retryAfterMs: 10 },
  );
