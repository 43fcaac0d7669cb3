import { QuireError } from "../../base/errors.ts";
import type { Filter } from "../../base/filters/filter.ts";
import { onAbort } from "../../base/on-abort.ts";
import { abortable, anySignal } from "../../base/waiting.ts";
import { BodyDecompressor } from "../compression/body-decompressor.ts";
import type { CallLimits } from "../connection/calls.ts";
import type { Connections } from "../connection/connections.ts";
import type { Metadata } from "../connection/metadata.ts";
import type { TopicRoute } from "../connection/metadata-cache.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import { checkFilter } from "../options/filter-option.ts";
import { checkedBatches } from "../schema/checked-reading.ts";
import { schemaOf, type TopicSchema } from "../schema/topic-schema.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import type { Serializer } from "../shared/serializers.ts";
import { OffsetLookup } from "./offset-lookup.ts";
import { checkReadOptions, isUncommitted, partitionsToRead, type ReadOptions, startTimeOf } from "./read-options.ts";
import { type ReadPlan, ReadSession } from "./read-session.ts";
import { ReceivedBatch, type ReceivedRecord } from "./received-record.ts";
import { StartTimeFilter } from "./start-time-filter.ts";

/** @internal */
export interface ReaderParts<Value> {
  readonly topic: string;
  readonly serializer: Serializer<Value>;
  readonly options: ClientOptions;
  readonly ports: ClientPorts;
  readonly metadata: Metadata;
  readonly connections: Connections;
  readonly closing: AbortSignal;
}

/**
 * Reads a topic. The records of each partition arrive in order, and so do those of each key if partitions were added
 * with `keepOrder`. A reader can be iterated once, by record or by batch. After a lost connection or a change of
 * leader, it continues at the next record.
 *
 * The iteration ends when every partition has reached `to`, or when the reader or the client is closed. It throws the
 * reason of an aborted signal, or a QuireError if retries do not help, for example TOPIC_NOT_FOUND,
 * OFFSET_OUT_OF_RANGE, CORRUPT_BATCH or SCHEMA_VIOLATION.
 */
export class Reader<Value> implements AsyncIterable<ReceivedRecord<Value>>, AsyncDisposable {
  readonly #parts: ReaderParts<Value>;
  readonly #options: ReadOptions;
  readonly #filter: Filter | undefined;
  readonly #closed = new AbortController();
  #starting: Promise<ReadSession> | undefined;
  #session: ReadSession | undefined;
  #stop: AbortSignal | undefined;
  #isIterated = false;
  #wake: () => void = () => {};
  #stopListening: () => void = () => {};

  /** @throws QuireError INVALID_SETTING @internal */
  constructor(parts: ReaderParts<Value>, options: ReadOptions) {
    checkReadOptions(options);
    this.#filter = checkFilter(options.filter);
    this.#parts = parts;
    this.#options = options;
  }

  /**
   * Starts to fetch records. Resolves when the start and end positions are fixed. With `from: "latest"`, the reader
   * receives every record that is sent afterwards. This call is optional, because the iteration also starts the reader.
   */
  async started(): Promise<void> {
    await this.#start();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<ReceivedRecord<Value>, undefined> {
    const { signal } = this.#options;
    for await (const batch of this.batches()) {
      for (const record of batch) {
        // A slow loop can take minutes for one batch. `batches` ends in the way that belongs to the cause.
        if (this.#isClosed || signal?.aborted === true) break;
        yield record;
      }
    }
    return undefined;
  }

  /**
   * Iterates over the records in batches. This is faster than record by record, because promises are needed for each
   * batch and not for each record.
   */
  async *batches(): AsyncGenerator<ReceivedBatch<Value>, undefined> {
    if (this.#isIterated) throw new QuireError("UNSUPPORTED", "a reader can be iterated once; call read() again");
    this.#isIterated = true;
    const { topic, serializer } = this.#parts;
    const { signal, from } = this.#options;
    const schema = schemaOf(serializer);
    const stopListening = signal === undefined ? () => {} : onAbort(signal, () => this.#wake());
    try {
      const session = await this.#startUnlessClosed();
      const decompressor = new BodyDecompressor(topic);
      const startTimeMs = startTimeOf(from);
      const startTime = startTimeMs === undefined ? undefined : new StartTimeFilter(startTimeMs);
      while (session !== undefined) {
        signal?.throwIfAborted();
        if (this.#isClosed) return undefined;
        const fetched = session.shift();
        if (fetched !== undefined) {
          const pending = decompressor.body(fetched, session.first);
          const body = pending instanceof Promise ? await pending : pending;
          const first = startTime?.firstOffset(fetched, body) ?? fetched.from;
          if (first < fetched.to) {
            const { partition, to, highWatermark } = fetched;
            const batch = new ReceivedBatch(
              { topic, partition, from: first, to, highWatermark },
              fetched.batch,
              body,
              serializer,
            );
            if (schema === undefined) yield batch;
            else yield* this.#checked(schema, batch);
          }
          session.release(fetched);
        } else {
          if (session.failure !== undefined) throw session.failure;
          if (session.isDone) return undefined;
          await this.#change();
        }
      }
      return undefined;
    } finally {
      stopListening();
      this.#close();
    }
  }

  /** Ends the iteration without an error. Can be called more than once. */
  async close(): Promise<void> {
    this.#close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  get #isClosed(): boolean {
    return this.#closed.signal.aborted || this.#parts.closing.aborted;
  }

  /** Aborted when the reader is closed, or the signal of the program is aborted. A client closes its open readers. */
  get #stopSignal(): AbortSignal {
    const { signal } = this.#options;
    this.#stop ??= anySignal(this.#closed.signal, signal);
    return this.#stop;
  }

  async *#checked(schema: TopicSchema, batch: ReceivedBatch<Value>): AsyncGenerator<ReceivedBatch<Value>, void> {
    try {
      yield* checkedBatches(schema, batch, this.#stopSignal);
    } catch (thrown) {
      // The loop of `batches` ends in the way that belongs to the cause.
      if (!this.#stopSignal.aborted) throw thrown;
    }
  }

  async #startUnlessClosed(): Promise<ReadSession | undefined> {
    try {
      return await this.#start();
    } catch (thrown) {
      this.#options.signal?.throwIfAborted();
      if (this.#isClosed) return undefined;
      throw thrown;
    }
  }

  #start(): Promise<ReadSession> {
    this.#starting ??= this.#open(anySignal(this.#parts.closing, this.#closed.signal, this.#options.signal));
    return this.#starting;
  }

  async #open(stop: AbortSignal): Promise<ReadSession> {
    const { topic, options, ports, metadata, connections, closing } = this.#parts;
    const { from, to, partitions, outOfRange = "error" } = this.#options;
    const limits: CallLimits = { timeoutMs: options.deliveryTimeoutMs, signal: stop };
    const route = await abortable(this.#route(limits), stop);
    const chosen = partitionsToRead(topic, route.partitions.length, partitions);
    const uncommitted = isUncommitted(this.#options.isolation);
    const lookup = new OffsetLookup(metadata, options, ports, uncommitted);
    const startPositions = await lookup.startPositions(topic, chosen, from, limits, stop);
    const endOffsets = await lookup.endOffsets(topic, chosen, to, limits, stop);
    if (to === "latest" && outOfRange === "error") checkStartOffsets(topic, startPositions, endOffsets);
    stop.throwIfAborted();
    const includesNewPartitions = partitions === undefined && to === undefined;
    const plan: ReadPlan = {
      topic,
      startPositions,
      endOffsets,
      includesNewPartitions,
      keepsKeyOrder: true,
      outOfRange,
      uncommitted,
      filter: this.#filter,
    };
    this.#session = new ReadSession(plan, { options, ports, metadata, connections }, () => this.#sessionChanged());
    this.#stopListening = onAbort(closing, this.#close);
    return this.#session;
  }

  /**
   * Returns the topic with all partitions to read. Cached metadata is enough for a reader that begins at the earliest
   * record and has no end: partitions that are missing from the cache are added later, and are also read from their
   * earliest record.
   */
  #route(limits: CallLimits): Promise<TopicRoute> {
    const { topic, metadata } = this.#parts;
    const { from = "earliest", to, partitions } = this.#options;
    if (partitions !== undefined) return metadata.topic(topic, limits, Math.max(...partitions));
    return from === "earliest" && to === undefined ? metadata.topic(topic, limits) : metadata.newest(topic, limits);
  }

  #sessionChanged(): void {
    // A failure is thrown after the waiting batches. New batches of other partitions could otherwise delay it forever.
    if (this.#session?.failure !== undefined) this.#session.stopReceiving();
    this.#wake();
  }

  /** Resolves when the session has changed or the reader should end. */
  async #change(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
      if (this.#isClosed || this.#options.signal?.aborted === true) resolve();
    });
    this.#wake = () => {};
  }

  readonly #close = (): void => {
    this.#stopListening();
    this.#closed.abort();
    this.#session?.close();
    this.#wake();
  };
}

/**
 * Refuses start offsets after the end of a partition, for a reader with `to: "latest"`. The reader has no records to
 * read in such a partition and does not subscribe to it, so no broker would refuse the offset.
 *
 * @throws QuireError OFFSET_OUT_OF_RANGE
 */
function checkStartOffsets(
  topic: string,
  startPositions: ReadPlan["startPositions"],
  endOffsets: ReadPlan["endOffsets"],
): void {
  for (const [partition, start] of startPositions) {
    const latest = endOffsets.get(partition);
    if (start.position !== "offset" || latest === undefined || start.offset <= latest) continue;
    throw new QuireError(
      "OFFSET_OUT_OF_RANGE",
      `${topic}/${partition} has no offset ${start.offset} yet; its next record will have offset ${latest}`,
      {
        details: { topic, partition, offset: start.offset, latest },
      },
    );
  }
}
