import { topicSubscription } from "../../base/connections/subscription-log.ts";
import { QuireError, toRefusal } from "../../base/errors.ts";
import { KIB } from "../../base/limits.ts";
import { servedBytesMaxOf } from "../../base/topics/size-limits.ts";
import type { ServerStream } from "../../server/listener/grpc/server-stream.ts";
import type { ConsumedPartition } from "../../server/routing/streams/consume/consumed-partition.ts";
import { PartitionReader, type PartitionTurn } from "../../server/routing/streams/consume/partition-reader.ts";
import { RecordWindow } from "../../server/routing/streams/consume/record-window.ts";
import type { FollowedBatches } from "../../server/routing/streams/follow/feed-reader.ts";
import { ReaderTurns } from "../../server/routing/streams/follow/reader-turns.ts";
import { selectBatches } from "../../server/routing/streams/follow/select-batches.ts";
import type { CallOutflow } from "../../server/security/session-call.ts";
import type { FollowShared } from "../follow/follow-stream.ts";
import { sliceRecords } from "../follow/slice-records.ts";
import type { ConsumeOutput } from "./consume-output.ts";
import type { ConsumePlan } from "./parse-consume.ts";

/** The smallest read. Batches are taken whole, so it only matters if they are tiny. */
const READ_BYTES_MIN = 4 * KIB;

export interface RecordSenderParts extends FollowShared {
  readonly plan: ConsumePlan;
  readonly stream: Pick<ServerStream<never>, "session" | "writable" | "waitingBytes">;
  readonly output: ConsumeOutput;
  /** Called after each turn of a partition. */
  advanced(partition: ConsumedPartition): void;
}

/** Sends the records of a member's partitions, one message per turn, while its windows and its quotas have room. */
export class RecordSender {
  readonly window: RecordWindow;
  readonly #parts: RecordSenderParts;
  readonly #turns: ReaderTurns<PartitionTurn>;
  readonly #outflow: CallOutflow;
  /** The average in the last message. It keeps a read from being much larger than the room for its records. */
  #bytesPerRecord = KIB;
  #isClosed = false;
  #resolve = (): void => {};

  constructor(parts: RecordSenderParts) {
    this.#parts = parts;
    this.window = new RecordWindow(parts.plan.window, () => this.wake());
    this.#turns = new ReaderTurns(parts.edge.clock, () => this.wake());
    this.#outflow = parts.stream.session.outflow(() => this.wake());
  }

  read(partition: ConsumedPartition): PartitionReader {
    const { edge, plan, stream } = this.#parts;
    const closed = stream.session.subscriptions?.hold(topicSubscription(partition.owned.topic));
    const { uncommitted, rack } = plan;
    return new PartitionReader(edge, partition, { turns: this.#turns, uncommitted, rack, closed });
  }

  /** Resolves after `close`. @throws QuireError if this broker cannot read a partition, but another one may */
  async run(): Promise<void> {
    const { memory, stream } = this.#parts;
    while (!this.#isClosed) {
      if (!this.#maySend()) {
        await new Promise<void>((resolve) => (this.#resolve = resolve));
        continue;
      }
      const { records, bytes } = this.window.room;
      const wantedBytes = Math.max(READ_BYTES_MIN, Math.min(bytes, records * this.#bytesPerRecord));
      const turn = this.#turns.take(Math.min(memory.shareBytes, wantedBytes));
      if (turn === undefined) continue;
      await this.#serve(turn, Math.min(memory.shareBytes, wantedBytes));
      this.#parts.advanced(turn.reader.partition);
      await stream.session.lane?.pace();
    }
  }

  wake(): void {
    this.#resolve();
  }

  close(): void {
    this.#isClosed = true;
    this.#turns.close();
    this.#outflow.close();
    this.wake();
  }

  #maySend(): boolean {
    const { stream, memory } = this.#parts;
    const hasRoom = stream.writable && stream.waitingBytes < memory.shareBytes;
    return hasRoom && this.window.isOpen && !this.#turns.isIdle && this.#outflow.isOpen();
  }

  async #serve({ reader, read }: PartitionTurn, bytesMax: number): Promise<void> {
    if (read instanceof QuireError) return this.#recover(reader, read);
    try {
      await this.#send(reader, await this.#select(reader, read, bytesMax));
    } catch (thrown) {
      this.#recover(reader, toRefusal(thrown));
    }
  }

  #select(
    { at }: PartitionReader,
    read: FollowedBatches,
    bytesMax: number,
  ): Promise<FollowedBatches> | FollowedBatches {
    const { edge, plan, stream } = this.#parts;
    if (plan.filter === undefined) return read;
    return selectBatches(edge.dataPlane.selector, {
      read,
      replicaSetId: at.replicaSetId,
      matcher: plan.filter,
      bytesMax,
      recordBytesMax: servedBytesMaxOf(edge.view.topic(at.topic)?.settings),
      lane: stream.session.lane,
    });
  }

  /** @throws QuireError as `sliceRecords`, only before the first record of the message */
  async #send(reader: PartitionReader, { batches, fromOffset, nextOffset }: FollowedBatches): Promise<void> {
    const { edge, decoded, memory, output } = this.#parts;
    const { at, partition } = reader;
    const { room } = this.window;
    const recordsMax = Math.min(room.records, partition.window.room.records, this.#outflow.recordsMax);
    const bytesMax = Math.min(room.bytes, memory.shareBytes, this.#outflow.bytesMax);
    const runs: { readonly first: number; readonly end: number; readonly slice: Buffer }[] = [];
    let records = 0;
    let bytes = 0;
    let position = nextOffset as number;
    for (const batch of batches) {
      const first = Math.max(0, fromOffset - batch.baseOffset);
      const encoded = records < recordsMax ? await decoded.recordsOf(at, batch) : undefined;
      // The records before an unreadable batch are sent first.
      if (encoded === undefined || (encoded instanceof QuireError && records > 0)) {
        position = batch.baseOffset + first;
        break;
      }
      const { slice, next } = sliceRecords(encoded, {
        topic: edge.view.topic(at.topic),
        partition: at.partition,
        batch,
        first,
        roomBytes: bytesMax - bytes,
        roomRecords: recordsMax - records,
        isMessageEmpty: records === 0,
      });
      if (next > first) runs.push({ first: batch.baseOffset + first, end: batch.baseOffset + next, slice });
      records += next - first;
      bytes += slice.length;
      if (next < batch.recordCount) {
        position = batch.baseOffset + next;
        break;
      }
    }
    // The partition may have been revoked while its records were selected or decoded.
    if (reader.isClosed) return;
    for (const { first, end, slice } of runs) partition.sent(first, end, slice.length);
    reader.continueAt(position);
    if (records === 0) return;
    this.#bytesPerRecord = Math.ceil(bytes / records);
    this.#outflow.sent(records, bytes);
    output.write({ encodedRecords: runs.map(({ slice }) => slice), position: partition.at(partition.sentEnd) }, bytes);
  }

  /** Skips the records that cannot be read, or stops the partition before them. */
  #recover(reader: PartitionReader, error: QuireError): void {
    if (reader.isClosed) return;
    if (error.retry !== "never") throw error;
    const { partition } = reader;
    const nextOffset = this.#offsetAfter(error);
    if (nextOffset > partition.next) {
      const skipped = { position: partition.at(partition.next), nextOffset, reason: error.reason };
      this.#parts.output.write({ skipped: [skipped] }, partition.owned.topic.length);
      return reader.skipTo(nextOffset);
    }
    const { topic } = partition.owned;
    const remedy = error.details["nextOffset"] === undefined ? "" : ", or set open.skip_unreadable";
    partition.failure = new QuireError(error.reason, `in topic ${topic}, ${error.message}${remedy}`, {
      details: { ...error.details, topic },
      cause: error,
    });
    reader.close();
  }

  /** Returns the offset at which the group continues after an error, or NaN if it cannot. */
  #offsetAfter({ reason, details }: QuireError): number {
    const { entry, skipsUnreadable } = this.#parts.plan;
    if (reason === "OFFSET_OUT_OF_RANGE")
      return Number(details[entry.begin?.kind === "latest" ? "latest" : "earliest"]);
    return skipsUnreadable ? Number(details["nextOffset"]) : Number.NaN;
  }
}
