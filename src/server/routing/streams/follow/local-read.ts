import { toQuireError } from "../../../../base/errors.ts";
import { limits } from "../../../../base/limits.ts";
import type { Clock } from "../../../../base/ports.ts";
import type { DataPlane, PartitionReader } from "../../../../core/broker/data-plane-port.ts";
import type { ClusterView } from "../../../../core/cluster/view.ts";
import { batchesForBroker } from "../../fetched-batch.ts";
import {
  bodyBytesOf,
  type PartitionRead,
  type PartitionReadEvents,
  type PartitionReadRequest,
} from "./partition-read.ts";

export interface LocalReadParts {
  readonly view: ClusterView;
  readonly dataPlane: Pick<DataPlane, "listOffset" | "parts" | "reader">;
  readonly clock: Clock;
}

/** Reads a partition at this broker's replica. */
export class LocalRead implements PartitionRead {
  readonly #parts: LocalReadParts;
  readonly #events: PartitionReadEvents;
  /** Cancels a search by time. */
  #search: AbortController | undefined;
  #reader: PartitionReader | undefined;
  #creditBytes: number;
  #isClosed = false;
  #wake = (): void => {};

  constructor(parts: LocalReadParts, request: PartitionReadRequest, events: PartitionReadEvents) {
    this.#parts = parts;
    this.#events = events;
    this.#creditBytes = request.creditBytes;
    this.#run(request).catch((thrown: unknown) => {
      if (this.#isClosed) return;
      this.close();
      events.ended(toQuireError(thrown), parts.view.topic(request.at.topic)?.topicId);
    });
  }

  grant(bytes: number): void {
    this.#creditBytes += bytes;
    this.#wake();
  }

  close(): void {
    this.#isClosed = true;
    this.#search?.abort();
    this.#reader?.close();
    this.#wake();
  }

  async #run({ at: { topic, partition, uncommitted, rack }, from }: PartitionReadRequest): Promise<void> {
    const { view, dataPlane } = this.#parts;
    const at = { topic, partition, uncommitted, rack, kafkaCompressions: 0 };
    if (from.kind === "timestamp") this.#search = new AbortController();
    const { offset, term } = await dataPlane.listOffset(at, from, this.#search?.signal);
    if (this.#isClosed) return;
    const reader = dataPlane.reader(at, offset);
    this.#reader = reader;
    this.#events.started(offset, view.topic(topic)?.topicId, term);
    await this.#readAll(reader, topic);
  }

  async #readAll(reader: PartitionReader, topic: string): Promise<void> {
    let mayHaveMore = true;
    reader.onReady(() => {
      mayHaveMore = true;
      this.#wake();
    });
    while (!this.#isClosed) {
      if (!mayHaveMore || this.#creditBytes <= 0) {
        await new Promise<void>((resolve) => (this.#wake = resolve));
        continue;
      }
      mayHaveMore = false;
      const result = await reader.next(Math.min(this.#creditBytes, limits.sharedMessageBytes));
      if (result === undefined || this.#isClosed) continue;
      mayHaveMore = true;
      const { frames, nextOffset, readableOffset } = result;
      const batches = batchesForBroker(this.#parts.dataPlane, topic, frames);
      this.#creditBytes -= bodyBytesOf(batches);
      this.#events.batches({ batches, nextOffset, readableOffset });
      // Batches in memory need no IO, so a backlog would otherwise occupy the event loop.
      if (nextOffset < readableOffset) await new Promise<void>((resolve) => this.#parts.clock.soon(resolve));
    }
  }
}
