import type { Frame } from "../../../base/records/frame.ts";
import { corruptEntry } from "../../../core/broker/formats/corrupt-entry.ts";
import { decodeHalfIndex } from "../../../core/broker/formats/half-index.ts";
import { decodeSteps } from "../../../core/broker/formats/steps-codec.ts";
import type { ModuleState } from "../../../core/broker/partition/partition-module.ts";
import type { HalfMessage, HalfOutcome } from "./half-messages-port.ts";

/** A commit is no step, but the batch with the record. */
export type HalfStep =
  | { readonly kind: "store"; readonly message: HalfMessage }
  | { readonly kind: "discard"; readonly transactionId: string; readonly nowMs: number }
  /** Counts a check of each message. One that has had all its checks becomes dead. */
  | { readonly kind: "check"; readonly transactionIds: readonly string[]; readonly nowMs: number }
  /** Forgets the oldest outcomes. */
  | { readonly kind: "forget"; readonly count: number }
  | { readonly kind: "restore"; readonly page: number; readonly messages: readonly HalfMessage[] };

type Decided = readonly [outcome: HalfOutcome, timeMs: number];

interface Saved {
  readonly messages: readonly HalfMessage[];
  readonly outcomes: readonly (readonly [string, Decided])[];
  readonly restoredPages: number;
}

/** Approximate sizes in memory. */
const MESSAGE_BYTES = 256;
const OUTCOME_BYTES = 192;

export const bytesOf = ({ record, messageId, user, clientId, sentTo, producerGroup = "" }: HalfMessage): number =>
  MESSAGE_BYTES +
  record.length +
  messageId.length +
  user.length +
  clientId.length +
  sentTo.length +
  producerGroup.length;

/**
 * The half messages of a partition, and the recent outcomes. Both are keyed by transaction id, in log order.
 *
 * The state is in the target partition and not in an internal topic, so it needs no outbox and no second exactly-once
 * step. A message has the durability of its topic, and is deleted with it. In return, a send waits for this one
 * partition.
 *
 * Bodies are in the state, and so in snapshots. Most are decided within milliseconds. References into the log would let
 * one dead message hold back retention, or need copies like those of queue groups.
 */
export class HalfState implements ModuleState {
  readonly messages = new Map<string, HalfMessage>();
  readonly outcomes = new Map<string, Decided>();
  messageBytes = 0;
  /** Kept for ever, because a repeated restore must not bring back a message whose outcome is forgotten. */
  restoredPages = 0;

  get bytes(): number {
    return this.messageBytes + this.outcomes.size * OUTCOME_BYTES;
  }

  get isEmpty(): boolean {
    return this.bytes === 0 && this.restoredPages === 0;
  }

  knows(transactionId: string): boolean {
    return this.messages.has(transactionId) || this.outcomes.has(transactionId);
  }

  apply(entry: Frame): void {
    if (entry.recordIndex !== undefined)
      this.#decide(decodeHalfIndex(entry.recordIndex), ["committed", entry.batch.baseTimestampMs]);
    else for (const step of decodeSteps<HalfStep>(entry.body)) this.#applyStep(step);
  }

  encode(): Buffer {
    const saved: Saved = {
      messages: [...this.messages.values()],
      outcomes: [...this.outcomes],
      restoredPages: this.restoredPages,
    };
    return Buffer.from(JSON.stringify(saved));
  }

  decode(content: Buffer): void {
    const saved = JSON.parse(content.toString()) as Saved;
    this.clear();
    for (const message of saved.messages) this.#store(message);
    for (const [transactionId, decided] of saved.outcomes) this.outcomes.set(transactionId, decided);
    this.restoredPages = saved.restoredPages;
  }

  clear(): void {
    this.messages.clear();
    this.outcomes.clear();
    this.messageBytes = 0;
    this.restoredPages = 0;
  }

  #applyStep(step: HalfStep): void {
    switch (step.kind) {
      case "store":
        return this.#store(step.message);
      case "discard":
        return this.#decide(step.transactionId, ["discarded", step.nowMs]);
      case "check":
        for (const transactionId of step.transactionIds) this.#check(transactionId, step.nowMs);
        return;
      case "forget":
        for (const transactionId of this.outcomes.keys().take(step.count)) this.outcomes.delete(transactionId);
        return;
      case "restore":
        if (step.page !== this.restoredPages) return;
        this.restoredPages += 1;
        for (const message of step.messages) this.#store(message);
        return;
      default:
        throw corruptEntry("a step of half messages has an unknown kind");
    }
  }

  #store(message: HalfMessage): void {
    if (this.knows(message.transactionId)) return;
    this.messages.set(message.transactionId, message);
    this.messageBytes += bytesOf(message);
  }

  #decide(transactionId: string, decided: Decided): void {
    const message = this.messages.get(transactionId);
    if (message === undefined) return;
    this.messages.delete(transactionId);
    this.messageBytes -= bytesOf(message);
    this.outcomes.set(transactionId, decided);
  }

  #check(transactionId: string, nowMs: number): void {
    const message = this.messages.get(transactionId);
    if (message === undefined) return;
    const { checks, checksMax, checkIntervalMs } = message;
    this.messages.set(
      transactionId,
      checks < checksMax
        ? { ...message, checks: checks + 1, dueMs: nowMs + checkIntervalMs }
        : { ...message, state: "dead" },
    );
  }
}
