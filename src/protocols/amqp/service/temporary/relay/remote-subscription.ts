import type { QuireError } from "../../../../../base/errors.ts";
import type { Delivery, QueueConsumer, Subscription } from "../../amqp-queue.ts";
import { PacedConsumer } from "../queue/paced-consumer.ts";
import type { PackedMessage } from "../queue/packed-message.ts";
import { ignoreNoAnswer } from "./link.ts";
import type { Note, OwnerNotes } from "./notes.ts";
import { RemoteSource, type SourceOptions } from "./remote-source.ts";

/**
 * A consumer of another broker's queue. A delivery that finds no room waits here, because later ones are on their way
 * and must not overtake it.
 */
export class RemoteSubscription extends RemoteSource implements Subscription {
  readonly #consumer: QueueConsumer;
  readonly #paced: PacedConsumer;
  #passed = 0;
  #credit = { passed: 0, limit: 0 };
  #isPassing = false;
  #isCreditDue = false;
  /** Present when the consumer gets no further delivery. */
  #cancelled: Promise<void> | undefined;

  constructor(options: SourceOptions, consumer: QueueConsumer) {
    super(options);
    this.#consumer = consumer;
    this.#paced = new PacedConsumer(consumer, options.call, () => this.#passOn());
    if (options.call.signal.aborted) void this.close();
  }

  override arrived(note: Note<OwnerNotes, "deliver">, message: PackedMessage): void {
    super.arrived(note, message);
    this.#passOn();
  }

  offer(): void {
    this.#paced.isOffered = true;
    this.#passOn();
    // At once, so that a message with a TTL of 0 that this broker publishes next finds a waiting consumer.
    this.#sendCredit();
  }

  cancel(): Promise<void> {
    this.#cancelled ??= this.#leave([]);
    return this.#cancelled;
  }

  override async close(): Promise<void> {
    this.#cancelled ??= this.#leave(this.takeTags());
    await this.#cancelled;
    await super.close();
  }

  protected override interrupted(error: QuireError): void {
    if (this.#cancelled !== undefined) return;
    this.#cancelled = Promise.resolve();
    this.#paced.close();
    this.#consumer.cancelled(error);
  }

  async #leave(unsettled: readonly number[]): Promise<void> {
    const { link, id } = this.options;
    this.#paced.close();
    await link.ask({ kind: "cancel", source: id, passed: this.#passed, unsettled }).catch(ignoreNoAnswer);
    this.stopReceiving();
  }

  #passOn(): void {
    if (this.#isPassing) return;
    this.#isPassing = true;
    while (this.inbox.size > 0 && this.#cancelled === undefined && this.#paced.hasRoom) {
      this.#passed += 1;
      this.#paced.deliver(this.pass() as Delivery);
    }
    this.#isPassing = false;
    if (this.#isCreditDue) return;
    this.#isCreditDue = true;
    queueMicrotask(() => {
      this.#isCreditDue = false;
      this.#sendCredit();
    });
  }

  #sendCredit(): void {
    if (this.#isPassing || this.#cancelled !== undefined) return;
    const credit = { passed: this.#passed, limit: this.#passed + this.#consumer.room };
    if (credit.passed === this.#credit.passed && credit.limit === this.#credit.limit) return;
    this.#credit = credit;
    this.options.link.tell({ kind: "credit", source: this.options.id, ...credit });
  }
}
