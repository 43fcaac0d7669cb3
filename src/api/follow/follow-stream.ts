import { limits } from "../../base/limits.ts";
import { onAbort } from "../../base/on-abort.ts";
import type { Timer } from "../../base/ports.ts";
import type { Position } from "../../core/broker/data-plane-port.ts";
import type { ServerStream, StreamHandler } from "../../server/listener/grpc/server-stream.ts";
import type { FetchedBatch } from "../../server/routing/fetched-batch.ts";
import type { FollowedBatches } from "../../server/routing/streams/follow/feed-reader.ts";
import type { TopicSelection } from "../../server/routing/streams/follow/topic-reader.ts";
import { followTopic } from "../../server/routing/streams/follow.ts";
import type { FollowRequest } from "../../wire/generated/messages.ts";
import type { FollowResponse } from "../../wire/messages/follow-response.ts";
import type { Init } from "../../wire/messages/messages.ts";
import type { Edge } from "../edge.ts";
import type { SubscribeMemory } from "../subscribe-stream.ts";
import {
  count,
  filterField,
  offsetField,
  partitionNumber,
  positionField,
  rackField,
  refuseField,
  topicName,
} from "../validate.ts";
import type { DecodedBatches } from "./decoded-batches.ts";
import { sliceRecords } from "./slice-records.ts";

/**
 * The maximum time that the first message waits for the starts of all partitions. The others are then read without
 * those that have no leader.
 */
const START_WAIT_MS = 2_000;
/** Offsets that advance without records wait this long for a message that can carry them. */
const OFFSETS_LINGER_MS = 200;
const MESSAGE_BYTES = 128;
const OFFSET_BYTES = 16;

export interface FollowShared {
  readonly edge: Edge;
  /** Follow, Consume and Subscribe streams divide one budget. */
  readonly memory: SubscribeMemory;
  readonly decoded: DecodedBatches;
}

/**
 * A Follow stream. It takes the next batches only while the client reads, and each message states the offsets that its
 * records lead up to.
 */
export class FollowStream implements StreamHandler {
  readonly #shared: FollowShared;
  readonly #stream: ServerStream<Init<FollowResponse>>;
  readonly #topic: string;
  #topicId = "";
  /** The content of the next message. */
  #records: Buffer[] = [];
  #recordBytes = 0;
  #offsets = new Map<number, number>();
  #linger: Timer | undefined;
  #wake = (): void => {};

  constructor(shared: FollowShared, request: FollowRequest, stream: ServerStream<Init<FollowResponse>>) {
    this.#shared = shared;
    this.#stream = stream;
    this.#topic = request.topic;
    shared.memory.streams.add(stream);
    stream.serve(this, limits.sharedMessageBytes);
    this.#run(request).catch((thrown: unknown) => {
      // The records before an unreadable one are delivered.
      if (this.#offsets.size > 0) this.#flush();
      stream.fail(thrown);
    });
  }

  writable(): void {
    this.#wake();
  }

  closed(): void {
    this.#shared.memory.streams.delete(this.#stream);
    this.#linger?.cancel();
    this.#wake();
  }

  async #run(request: FollowRequest): Promise<void> {
    const { edge, memory } = this.#shared;
    const selection = { ...parseFollow(request), listing: { group: "" } };
    const reader = await followTopic(edge, selection, this.#stream.session);
    this.#topicId = reader.topicId;
    for (const [partition, start] of await reader.starts(START_WAIT_MS)) {
      const offset = start ?? request.offsets[partition] ?? (resumes(request) ? undefined : AT_START);
      if (offset !== undefined) this.#offsets.set(partition, offset);
    }
    const told = this.#offsets;
    this.#flush();
    onAbort(reader.signal, () => this.#stream.fail(reader.signal.reason));
    if (!this.#stream.hasEnded) this.#stream.onSilence(edge.limits.streamHeartbeatMs / 2, () => this.#flush());
    for (;;) {
      if (!this.#hasRoom()) await this.#untilRoom();
      const read = await reader.next(memory.shareBytes);
      await this.#stream.context.lane?.pace();
      if (told.get(read.partition) !== read.nextOffset) await this.#send(read);
    }
  }

  async #send({ partition, fromOffset, batches, nextOffset }: FollowedBatches): Promise<void> {
    for (const batch of batches) {
      for (let at = Math.max(0, fromOffset - batch.baseOffset); ; await this.#untilRoom()) {
        at = await this.#add(partition, batch, at);
        if (at === batch.recordCount) break;
        this.#flush();
      }
    }
    this.#offsets.set(partition, nextOffset);
    if (this.#records.length > 0) this.#flush();
    else this.#linger ??= this.#shared.edge.clock.after(OFFSETS_LINGER_MS, () => this.#flushOffsets());
  }

  /**
   * Adds the records of a batch from index `first` on to the next message, as far as they fit. Returns the index of the
   * first one that is left.
   */
  async #add(partition: number, batch: FetchedBatch, first: number): Promise<number> {
    const { edge, decoded, memory } = this.#shared;
    const { baseOffset } = batch;
    const { slice, next } = sliceRecords(await decoded.recordsOf({ topicId: this.#topicId, partition }, batch), {
      topic: edge.view.topic(this.#topic),
      partition,
      batch,
      first,
      roomBytes: memory.shareBytes - this.#recordBytes,
      roomRecords: Number.POSITIVE_INFINITY,
      isMessageEmpty: this.#records.length === 0,
    });
    if (next === first) return first;
    this.#records.push(slice);
    this.#recordBytes += slice.length;
    this.#offsets.set(partition, baseOffset + next);
    return next;
  }

  #flushOffsets(): void {
    this.#linger = undefined;
    if (this.#stream.writable) this.#flush();
  }

  #flush(): void {
    const message = {
      encodedRecords: this.#records,
      offsets: Object.fromEntries(this.#offsets),
      topicId: this.#topicId,
    };
    const bytes = MESSAGE_BYTES + this.#recordBytes + this.#offsets.size * OFFSET_BYTES;
    [this.#records, this.#recordBytes, this.#offsets] = [[], 0, new Map()];
    this.#linger?.cancel();
    this.#linger = undefined;
    this.#stream.write(message, bytes);
  }

  #hasRoom(): boolean {
    return this.#stream.writable && this.#stream.waitingBytes < this.#shared.memory.shareBytes;
  }

  async #untilRoom(): Promise<void> {
    while (!this.#hasRoom()) {
      this.#stream.context.signal.throwIfAborted();
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }
}

/** In the fields `offsets`, the value that stands for `FollowRequest.start`. */
const AT_START = -1;

/** @throws QuireError INVALID_FIELD, INVALID_NAME */
function parseFollow(request: FollowRequest): TopicSelection {
  const topic = topicName(request.topic, "topic");
  count(request.partitions, "partitions", 0, limits.partitionsPerTopic);
  const named = new Set(request.partitions.map((partition, at) => partitionNumber(partition, `partitions[${at}]`)));
  const start: Position =
    request.start?.position === undefined ? { kind: "latest" } : positionField(request.start, "start");
  const starts = new Map<number, Position>();
  for (const [key, offset = AT_START] of Object.entries(request.offsets)) {
    const field = `offsets[${key}]`;
    const partition = partitionNumber(Number(key), field);
    if (named.size > 0 && !named.has(partition))
      refuseField(field, "is for a partition that is not in partitions", "add the partition, or remove the offset");
    starts.set(partition, offset === AT_START ? start : { kind: "offset", offset: offsetField(offset, field) });
  }
  return {
    topic,
    topicId: request.topicId === "" ? undefined : request.topicId,
    partitions: named.size === 0 ? undefined : [...named],
    starts,
    from: resumes(request) ? { kind: "earliest" } : start,
    uncommitted: request.uncommitted,
    filter: filterField(request.filter, "filter"),
    rack: rackField(request.rack, "rack"),
  };
}

/** Whether the request has the offsets of all partitions that an earlier stream knew. */
const resumes = ({ topicId, offsets }: FollowRequest): boolean => topicId !== "" && Object.keys(offsets).length > 0;
