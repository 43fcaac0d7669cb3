import { treeBytesOf } from "../../model/filter-tree.ts";
import type { CountDropped, DropReason } from "../../model/losses.ts";
import { mqttLimits } from "../../model/mqtt-limits.ts";
import type { ConnectionId, InflightMessage, SharedDelivery } from "./steps.ts";

export type EvictionReason = "taken over" | "deleted" | "abandoned";

/** The leader learns from these calls what the applied steps have caused. They must not change the state. */
export interface StateObserver {
  given(connectionId: ConnectionId, messages: readonly (InflightMessage | SharedDelivery)[]): void;
  /** A connection has ended without a request of its host. */
  evicted(connectionId: ConnectionId, why: EvictionReason): void;
  listEnded(filter: string): void;
  outboxEntryAdded(serial: number): void;
  /** A will or the end of a session is due at this time. */
  due(timeMs: number): void;
  readonly dropped: CountDropped;
}

export type CoordinatorLimits = Record<keyof typeof mqttLimits.coordinator, number>;

/** The approximate memory of an object with its place in a map. */
const OBJECT_BYTES = 128;

/** Returns the size with which an object with this content counts. It is never below the size in a snapshot. */
export const bytesOf = (content: unknown): number =>
  content === undefined ? 0 : OBJECT_BYTES + Buffer.byteLength(JSON.stringify(content));

export const bytesOfFilter = (filter: string): number => bytesOf(filter) + treeBytesOf(filter);

/** What the parts of a coordinator's state share. */
export class Ledger {
  observer: StateObserver | undefined;
  limits: CoordinatorLimits = mqttLimits.coordinator;
  /** The bounds of the cluster time in the entry that is being applied. */
  time = { earliestMs: 0, latestMs: 0 };
  /**
   * Whether each client may have only one in-flight message or shared delivery. It changes only between steps, so the
   * order within a step does not matter.
   */
  isCrowded = false;
  counts = {
    /** The last epoch, or the last serial of a shared delivery, a scan or a pending publish. */
    serial: 0,
    /** See `mqttLimits.coordinator`. */
    bytes: 0,
    outboxBytes: 0,
    flights: 0,
    receivedIds: 0,
  };
  /** Since the coordinator exists. */
  dropped: Partial<Record<DropReason, number>> = {};

  get isFull(): boolean {
    return this.counts.bytes + this.counts.outboxBytes >= this.limits.sessionBytes;
  }

  nextSerial(): number {
    return ++this.counts.serial;
  }

  drop(reason: DropReason, count: number, about: object): void {
    if (count === 0) return;
    this.dropped[reason] = (this.dropped[reason] ?? 0) + count;
    this.observer?.dropped(reason, count, about);
  }
}
