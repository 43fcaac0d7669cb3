import type { DiskHealth } from "../../base/cluster/disk-health.ts";
import { METADATA_REPLICA_SET, type NodeId, type ReplicaSetId } from "../../base/ids.ts";
import type { Clock } from "../../base/ports.ts";
import type { Lane } from "../../base/scheduler/scheduler.ts";
import type { CoreOptions } from "../consensus/types.ts";
import { EarlyMessages } from "./early-messages.ts";
import { Inbox } from "./inbox.ts";
import type { PaceLimits } from "./pace-limits.ts";
import type { ParkedReplicas } from "./parked-replicas.ts";
import type { LocalReplica } from "./replica.ts";
import { EntryKind, type ReplicaEnvelope } from "./replica-ports.ts";
import type { ReplicaTicker } from "./replica-ticker.ts";
import type { UnsyncedBytes } from "./unsynced-bytes.ts";

export interface MessageDeliveryOptions {
  readonly self: NodeId;
  readonly clock: Clock;
  /** Runs bursts of messages and long loops over replicas. */
  readonly lane: Lane;
  readonly core: Pick<CoreOptions, "quiesceTicks">;
  /**
   * Returns whether this broker's disk has room for this many bytes of records from leaders. If so, the bytes count as
   * used.
   */
  readonly takesRecords: (bytes: number) => boolean;
  /** Default: all disks are healthy. */
  readonly diskHealthOf?: (nodeId: NodeId) => DiskHealth;
  /** Default: no limit. */
  readonly unsynced?: UnsyncedBytes;
  /** Called with the size of the new records in a leader's message. */
  readonly onRecords?: (from: NodeId, bytes: number) => void;
}

interface ManagerParts {
  readonly replicas: ReadonlyMap<ReplicaSetId, LocalReplica>;
  readonly parked: ParkedReplicas;
  readonly ticker: Pick<ReplicaTicker, "review">;
  readonly isDown: (nodeId: NodeId) => boolean;
  readonly limits: PaceLimits;
}

/** Passes the messages of other brokers to their replicas, and drops those that the disk cannot take. */
export class MessageDelivery {
  readonly inbox: Inbox;
  readonly early = new EarlyMessages();
  readonly #options: MessageDeliveryOptions;
  readonly #parts: ManagerParts;

  constructor(options: MessageDeliveryOptions, parts: ManagerParts) {
    this.#options = options;
    this.#parts = parts;
    this.inbox = new Inbox({
      clock: options.clock,
      lane: options.lane,
      limits: parts.limits,
      deliver: (from, envelope) => this.#deliver(from, envelope),
      isUrgent: (id) => id === METADATA_REPLICA_SET || this.#isBusy(id),
    });
  }

  /** Delivers the pre-vote that has arrived before the replica was open. */
  opened(id: ReplicaSetId): void {
    const held = this.early.take(id);
    if (held !== undefined && !this.#parts.isDown(held.from)) this.#deliver(held.from, held.envelope);
  }

  #deliver(from: NodeId, envelope: ReplicaEnvelope): void {
    const replica = this.#parts.replicas.get(envelope.replicaSetId);
    if (replica === undefined) return this.#deliverLater(from, envelope);
    if (replica.replicaId !== envelope.to) return;
    const { message } = envelope;
    if (this.#wouldPileUp(envelope)) return;
    const bytes = newRecordBytes(replica, envelope);
    // If the disk has no room for the records, the message is dropped as if it were lost. This broker reports the full
    // disk to its peers separately, and the leader sends the entries again when there is room.
    if (bytes > 0 && !this.#options.takesRecords(bytes)) return;
    if (bytes > 0) this.#options.onRecords?.(from, bytes);
    if (showsWrite(replica, envelope)) replica.writtenMs = this.#options.clock.monotonicMs();
    replica.step({ kind: "message", from: { replicaId: envelope.from, nodeId: from }, message });
    // The last messages of a broker can arrive after its link has broken, and the core takes them as a sign of life.
    // After a late heartbeat, a follower would sleep although its leader is gone.
    if (this.#parts.isDown(from)) replica.step({ kind: "peer-down", nodeId: from });
    this.#parts.ticker.review(replica);
  }

  #deliverLater(from: NodeId, envelope: ReplicaEnvelope): void {
    const { parked } = this.#parts;
    const isParked = parked.get(envelope.replicaSetId)?.replicaId === envelope.to;
    this.early.add(from, envelope, isParked);
    if (isParked) parked.onNeeded(envelope.replicaSetId);
  }

  /**
   * Whether a message would add to the entries that wait for a hung disk. Each leader limits what it sends without an
   * acknowledgement, but its count starts at zero after an election or a broken link, so the total has no limit.
   */
  #wouldPileUp({ replicaSetId, message }: ReplicaEnvelope): boolean {
    const { self, unsynced, diskHealthOf } = this.#options;
    if (unsynced?.isFull !== true || diskHealthOf?.(self) !== "hung" || replicaSetId === METADATA_REPLICA_SET)
      return false;
    return message.kind === "snapshot" || (message.kind === "append" && message.entries.length > 0);
  }

  /** Only a steady flow of requests keeps a replica awake for long. */
  #isBusy(id: ReplicaSetId): boolean {
    return (this.#parts.replicas.get(id)?.awakeTicks ?? 0) >= this.#options.core.quiesceTicks;
  }
}

/** Whether a message brings or acknowledges new entries, other than the no-op with which a term begins. */
function showsWrite({ serving, commitIndex }: LocalReplica, { message }: ReplicaEnvelope): boolean {
  if (message.kind === "append-reply") return serving && message.match > commitIndex;
  return message.kind === "append" && (message.entries.at(-1)?.kind ?? EntryKind.noOp) !== EntryKind.noOp;
}

/** Returns the size, in bytes, of the record batches in an append message that are new to the replica's log. */
function newRecordBytes({ log }: LocalReplica, { message }: ReplicaEnvelope): number {
  if (message.kind !== "append") return 0;
  let bytes = 0;
  for (const { kind, index, payload } of message.entries) {
    if (kind === EntryKind.records && index > log.lastIndex && payload !== null && "body" in payload)
      bytes += payload.body.length;
  }
  return bytes;
}
