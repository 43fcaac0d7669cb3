import { QuireError } from "../../base/errors.ts";
import type { Metadata } from "../connection/metadata.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import type { SendBuffer, WaitingSend } from "./send-buffer.ts";

/**
 * Delays sends while their topic or partition is being looked up. The client does not know a topic before its first
 * use, and another client may have just added a partition. Keeps the order of the sends. For each topic, records with a
 * total size of `bufferBytesMax` can wait, and then `sendsWaitingMax` further sends.
 */
export class RouteLookups {
  readonly #topic: string;
  readonly #options: ClientOptions;
  readonly #metadata: Metadata;
  readonly #buffer: SendBuffer;
  #topicLookup: Promise<void> | undefined;
  readonly #partitionLookups = new Map<number, Promise<void>>();
  /** The size in bytes of the waiting records. */
  #bytes = 0;
  /** The number of waiting sends that came after `bufferBytesMax` was reached. */
  #excessSends = 0;

  constructor(topic: string, options: ClientOptions, metadata: Metadata, buffer: SendBuffer) {
    this.#topic = topic;
    this.#options = options;
    this.#metadata = metadata;
    this.#buffer = buffer;
  }

  /** Whether the topic is being looked up. */
  get hasTopic(): boolean {
    return this.#topicLookup !== undefined;
  }

  /** Whether partitions are being looked up. */
  get hasPartitions(): boolean {
    return this.#partitionLookups.size > 0;
  }

  hasPartition(partition: number): boolean {
    return this.#partitionLookups.has(partition);
  }

  /** Whether the total size of the waiting records is below `bufferBytesMax`. */
  get hasRoom(): boolean {
    return this.#bytes < this.#options.bufferBytesMax;
  }

  /**
   * Looks up the topic, and then admits the send when the send buffer has room. Refuses the send if the lookup fails,
   * for example because the topic does not exist.
   *
   * @param bytes the size of the record
   */
  waitForTopic(send: WaitingSend, bytes: number): void {
    this.#wait(this.lookUpTopic(), send, bytes);
  }

  /**
   * Begins or joins the lookup of the topic. Callbacks of this promise and waiting sends continue in the order in which
   * they were added.
   */
  lookUpTopic(): Promise<void> {
    this.#topicLookup ??= this.#lookUp(() => {
      this.#topicLookup = undefined;
    });
    return this.#topicLookup;
  }

  /**
   * Looks up the partition, and then admits the send when the send buffer has room, even if the partition does not
   * exist.
   */
  waitForPartition(partition: number, send: WaitingSend, bytes: number): void {
    const lookup = this.#partitionLookups.getOrInsertComputed(partition, () =>
      this.#lookUp(() => this.#partitionLookups.delete(partition), partition),
    );
    this.#wait(lookup, send, bytes);
  }

  /** Resolves when the current lookups have ended. */
  async settled(): Promise<void> {
    await Promise.allSettled([this.#topicLookup, ...this.#partitionLookups.values()]);
  }

  #lookUp(done: () => void, partition?: number): Promise<void> {
    const lookup = this.#metadata
      .topic(this.#topic, { timeoutMs: this.#options.deliveryTimeoutMs }, partition)
      .then(() => {});
    // `done` is registered first, so it runs before the waiting sends continue. Later sends therefore do not join a
    // lookup that has ended.
    lookup.then(done, done);
    return lookup;
  }

  #wait(lookup: Promise<void>, send: WaitingSend, bytes: number): void {
    const excess = this.hasRoom ? 0 : 1;
    if (this.#excessSends + excess > this.#options.sendsWaitingMax) return send.refuse(this.#tooManySends());
    this.#bytes += bytes;
    this.#excessSends += excess;
    const leave = (): void => {
      this.#bytes -= bytes;
      this.#excessSends -= excess;
    };
    lookup.then(
      () => {
        leave();
        if (this.#buffer.hasRoom) send.admit();
        else this.#buffer.wait(send);
      },
      (error: QuireError) => {
        leave();
        send.refuse(error);
      },
    );
  }

  #tooManySends(): QuireError {
    const message =
      `${this.#bytes} bytes wait until the partitions of topic ${this.#topic} are known (bufferBytesMax, ` +
      "sendsWaitingMax)";
    return new QuireError("BUFFER_FULL", `${message}; await the promises that send returns, or use sendAll`);
  }
}
