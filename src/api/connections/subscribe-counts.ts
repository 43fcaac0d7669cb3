import type { SubscriptionLog } from "../../base/connections/subscription-log.ts";
import type { ReaderLog } from "../../base/traffic/traffic-log.ts";
import type { Init, RecordBatch, SubscribeAdd, SubscribeResponse } from "../../wire/messages/messages.ts";

type Batch = Init<Pick<RecordBatch, "baseOffset" | "recordCount">>;

/** Returns the number of records at or after an offset. The first batch of a read can begin before it. */
export function recordsFrom(offset: number, batches: readonly Batch[]): number {
  let records = 0;
  for (const { baseOffset = 0, recordCount = 0 } of batches)
    records += Math.max(0, recordCount - Math.max(0, offset - baseOffset));
  return records;
}

/** Counts the records of one subscription of a Subscribe stream, from the messages that its client gets. */
export class SubscribeCount {
  readonly #log: SubscriptionLog | undefined;
  readonly #topic: string;
  readonly #partition: number;
  readonly #group: "" | undefined;
  #reader: ReaderLog | undefined;
  #offset = 0;

  constructor(log: SubscriptionLog | undefined, { topic, partition, isInGroup }: SubscribeAdd) {
    this.#log = isInGroup ? undefined : log;
    this.#topic = topic;
    this.#partition = partition;
    this.#group = isInGroup === undefined ? undefined : "";
  }

  /** A subscription starts only if its topic exists and may be read. */
  started(offset: number): void {
    this.#reader ??= this.#log?.openReader(this.#topic, { group: this.#group });
    this.sent([], offset);
  }

  sent(batches: readonly Batch[], nextOffset: number): void {
    this.#reader?.sent(this.#partition, nextOffset, recordsFrom(this.#offset, batches));
    this.#offset = nextOffset;
  }

  /** For a stream that another broker serves. */
  observe(message: SubscribeResponse): void {
    if (message.step === "started") this.started(message.started.offset);
    else if (message.step === "caughtUp") this.sent([], message.caughtUp.offset);
    else if (message.step === "batches") {
      const last = message.batches.batches.at(-1);
      if (last !== undefined) this.sent(message.batches.batches, last.baseOffset + last.recordCount);
    }
  }

  close(): void {
    this.#reader?.close();
  }
}
