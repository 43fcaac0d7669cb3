import { assert } from "../../../base/assert.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import type { Subscribers } from "../write/subscribers.ts";

/**
 * The part of a protocol that works on the partitions that this broker leads, such as the coordinators of Kafka's
 * groups.
 */
export interface LeaderPart {
  /**
   * Called before a trim, retention or compaction removes records before `end`. The removal waits for the promise, if
   * there is one.
   */
  beforeRemoval?(replica: Replica, end: number): Promise<void> | undefined;
  /** Keeps the partition's half messages for a backup. Returns the number of the capture, or 0 without messages. */
  captureHalfMessages?(replica: Replica): number;
  /** Called when the data plane closes, before the replicas stop. */
  close?(): void;
}

/**
 * The parts that protocols attach to the data plane when they start, which is before any replica starts. They are built
 * from `LeaderServices`.
 */
export class LeaderParts {
  /** A plain field, because writes and reads use it. */
  subscribers: Subscribers | undefined;
  readonly #parts: LeaderPart[] = [];

  add<Part extends LeaderPart>(part: Part): Part {
    this.#parts.push(part);
    return part;
  }

  get<Part extends LeaderPart>(partClass: new (...parameters: never[]) => Part): Part {
    const part = this.#parts.find((each) => each instanceof partClass);
    assert(part instanceof partClass, "a protocol has attached its part");
    return part;
  }

  beforeRemoval(replica: Replica, end: number): Promise<unknown> | undefined {
    const waits = this.#parts.flatMap((part) => part.beforeRemoval?.(replica, end) ?? []);
    return waits.length <= 1 ? waits[0] : Promise.all(waits);
  }

  captureHalfMessages(replica: Replica): number {
    return this.#parts.find((part) => part.captureHalfMessages !== undefined)?.captureHalfMessages?.(replica) ?? 0;
  }

  close(): void {
    for (const part of this.#parts) part.close?.();
  }
}
