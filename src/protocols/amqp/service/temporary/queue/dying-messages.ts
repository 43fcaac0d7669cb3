import { Fifo } from "../../../../../base/algorithms/fifo.ts";
import { toRefusal } from "../../../../../base/errors.ts";
import type { Clock } from "../../../../../base/ports.ts";
import { delay } from "../../../../../base/waiting.ts";
import { temporaryLimits } from "../../../model/amqp-limits.ts";
import type { DeathReason } from "../../../model/death-reason.ts";
import type { Refusals } from "../../amqp-queue.ts";
import type { DyingMessage } from "../../dead-letters/send-dead-letters.ts";
import type { MemoryShare } from "./memory-budget.ts";
import { unpackMessage } from "./packed-message.ts";
import type { Entry } from "./waiting-messages.ts";

/** @throws QuireError */
export type SendLetters = (letters: readonly DyingMessage[]) => Promise<Refusals>;

/**
 * Sends the dead letters of one queue in order, and repeats those that a target refuses. They count in the queue's
 * memory until then, so a full target finally stops the source. The letters of a deleted queue get one more attempt.
 */
export class DyingMessages {
  readonly #parts: { readonly send: SendLetters; readonly share: MemoryShare; readonly clock: Clock };
  readonly #waiting = new Fifo<{ readonly entry: Entry; readonly reason: DeathReason }>();
  #isSending = false;
  #isBlocked = false;
  #hasEnded = false;

  constructor(parts: { readonly send: SendLetters; readonly share: MemoryShare; readonly clock: Clock }) {
    this.#parts = parts;
  }

  /** Whether a target has refused the last attempt. */
  get isBlocked(): boolean {
    return this.#isBlocked;
  }

  add(entry: Entry, reason: DeathReason): void {
    this.#waiting.push({ entry, reason });
    if (this.#isSending) return;
    this.#isSending = true;
    // Later, because the target may be the queue that is calling.
    queueMicrotask(() => void this.#run());
  }

  end(): void {
    this.#hasEnded = true;
  }

  async #run(): Promise<void> {
    while (this.#waiting.size > 0) {
      const letters: DyingMessage[] = [];
      let bytes = 0;
      for (
        let next = this.#waiting.shift();
        next !== undefined;
        next = bytes < temporaryLimits.deadLetterBatchBytes ? this.#waiting.shift() : undefined
      ) {
        letters.push({ message: unpackMessage(next.entry.message), reason: next.reason, reached: new Set() });
        bytes += next.entry.memoryBytes;
      }
      // Queues that pass letters to each other would otherwise never yield to the event loop.
      if (letters.some(({ message }) => message.isDeadLetter))
        await new Promise<void>((resolve) => this.#parts.clock.soon(resolve));
      await this.#send(letters);
      this.#parts.share.free(bytes);
    }
    this.#isSending = false;
  }

  async #send(all: readonly DyingMessage[]): Promise<void> {
    const { send, clock } = this.#parts;
    for (let letters = all; ; await delay(clock, temporaryLimits.deadLetterRetryMs)) {
      const refused = await send(letters).catch((thrown: unknown) => void toRefusal(thrown));
      letters = letters.filter((_letter, position) => refused?.has(position) ?? true);
      this.#isBlocked = letters.length > 0;
      if (letters.length === 0 || this.#hasEnded) return;
    }
  }
}
