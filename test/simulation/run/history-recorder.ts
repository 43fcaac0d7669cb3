import { crc32 } from "node:zlib";
import type { AcksName } from "../../../src/base/records/record-batch.ts";
import { QuireError } from "../../../src/client/index.ts";
import type { FinalRead, History, Outcome, Poll, Seek, Send, Trim } from "../checkers/client-history.ts";
import type { World } from "../kernel/world.ts";

type Growing<T> = { -readonly [K in keyof T]: T[K] };

export interface SendDetails {
  readonly client: string;
  readonly partition: string;
  readonly value: string;
  readonly digest: number;
  readonly acks: AcksName;
  readonly mayRepeat: boolean;
  readonly call?: number;
}

/** Records the history of a run: what its clients send and read, and which trims are allowed. */
export class HistoryRecorder {
  readonly #world: World;
  readonly #sends: Growing<Send>[] = [];
  readonly #reads: (Seek | Poll)[] = [];
  readonly #finalReads: FinalRead[] = [];
  readonly #trims: Trim[] = [];
  /** The highest requested trim of each partition. Infinity for a topic with retention. */
  readonly #requestedTrims = new Map<string, number>();
  readonly #leftOut = new Set<string>();
  readonly #deleted = new Set<string>();
  /** By value, the sends of live clients without an outcome. */
  readonly #open = new Map<string, Growing<Send>>();

  constructor(world: World) {
    this.#world = world;
  }

  /** Records a send. The returned function takes its outcome, which is unknown until then. */
  send(details: SendDetails): (outcome: Outcome) => void {
    const { client, partition, value, digest, acks, mayRepeat, call } = details;
    const outcome: Outcome = { kind: "unknown" };
    const send: Growing<Send> = {
      client,
      partition,
      value,
      digest,
      acks,
      mayRepeat,
      invoked: this.#world.nowMs,
      completed: Number.POSITIVE_INFINITY,
      outcome,
    };
    if (call !== undefined) send.call = call;
    this.#sends.push(send);
    this.#open.set(value, send);
    return (outcome) => {
      this.#open.delete(value);
      send.completed = this.#world.nowMs;
      send.outcome = outcome;
    };
  }

  /** A client has died, and its open sends get no outcome. */
  clientDied(client: string): void {
    for (const [value, send] of this.#open) if (send.client === client) this.#open.delete(value);
  }

  /** The values of all sends without an outcome. */
  openSends(): string[] {
    return [...this.#open.keys()];
  }

  seek({ reader, partition, to }: Omit<Seek, "kind">): void {
    this.#reads.push({ kind: "seek", reader, partition, to });
  }

  poll({ reader, partition, records, skipsToEnd = false }: Omit<Poll, "kind" | "completed">): void {
    this.#reads.push({ kind: "poll", reader, partition, completed: this.#world.nowMs, records, skipsToEnd });
  }

  /** Allows a trim of a partition. Without an offset, allows any trim of a topic, for the retention job. */
  allowTrim(partitionOrTopic: string, before = Number.POSITIVE_INFINITY): void {
    this.#requestedTrims.set(partitionOrTopic, Math.max(before, this.#requestedTrims.get(partitionOrTopic) ?? 0));
  }

  /** Returns the highest offset to which the operator has requested a trim; 0 without one. */
  requestedTrim(partition: string): number {
    return this.#requestedTrims.get(partition) ?? 0;
  }

  /**
   * Records a committed trim, up to the highest requested offset. A trim beyond it is an error and excuses no missing
   * record.
   */
  trimmed(partition: string, before: number): void {
    const [topic = partition] = partition.split("/");
    const requested = this.#requestedTrims.get(topic) ?? this.#requestedTrims.get(partition) ?? 0;
    // Topics with checks of their own stay out of the history.
    if (requested > 0)
      this.#trims.push({ partition, before: Math.min(before, requested), committed: this.#world.nowMs });
  }

  finalRead(read: FinalRead): void {
    this.#finalReads.push(read);
  }

  deleted(partition: string): void {
    this.#deleted.add(partition);
  }

  /** Leaves out a partition whose sends are not recorded. A group with a pattern may still read it. */
  leaveOut(partition: string): void {
    this.deleted(partition);
    this.#leftOut.add(partition);
  }

  history(): History {
    return {
      sends: this.#sends,
      reads: this.#reads.filter(({ partition }) => !this.#leftOut.has(partition)),
      finalReads: this.#finalReads,
      trims: this.#trims,
      deleted: [...this.#deleted],
    };
  }
}

/** Returns the outcome of a send that was rejected with this error. */
export function outcomeOf(thrown: unknown): Outcome {
  const isUnknown = thrown instanceof QuireError && thrown.reason === "WRITE_OUTCOME_UNKNOWN";
  return { kind: isUnknown ? "unknown" : "failed" };
}

export const digestOf = (key: string, value: Uint8Array): number => crc32(value, crc32(key));
