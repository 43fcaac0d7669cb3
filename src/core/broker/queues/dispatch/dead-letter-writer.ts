import { QuireError, toQuireError } from "../../../../base/errors.ts";
import { KIB, queueLimits } from "../../../../base/limits.ts";
import type { Timer } from "../../../../base/ports.ts";
import { deadLetterHeaders } from "../../../../base/queues/dead-letter-headers.ts";
import { OffsetSet } from "../../formats/offset-set.ts";
import type { DecodedRecord } from "../../formats/record-codec.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import type { GroupState } from "../state/group-state.ts";
import type { DispatcherGroup } from "./dispatcher-group.ts";
import type { Excerpts } from "./excerpts.ts";

/** The approximate maximum size of one write. It is halved while the topic refuses it as too large. */
const WRITE_BYTES = 256 * KIB;
/** The most that the encoding adds to a dead letter. */
const FRAMING_BYTES = KIB;
const RETRY_MS = 1_000;
const EMPTY: DecodedRecord = { key: undefined, value: undefined, headers: [], timestampDeltaMs: 0 };

type Letter = Omit<DecodedRecord, "timestampDeltaMs">;

const bytesOf = ({ key, value, headers }: Letter): number =>
  headers.reduce(
    (sum, header) => sum + Buffer.byteLength(header.key) + header.value.length,
    FRAMING_BYTES + (key?.length ?? 0) + (value?.length ?? 0),
  );

/**
 * Writes the dead letters of one group and partition to their topic, and finishes each only after the acknowledgement.
 * A failover can write one twice.
 */
export class DeadLetterWriter {
  readonly #partition: LedQueuePartition;
  readonly #group: DispatcherGroup;
  readonly #state: GroupState;
  /**
   * These are written in the order of the log, so that many share a read. Those that are added meanwhile wait for the
   * next round.
   */
  #unwritten = new OffsetSet();
  #added = new OffsetSet();
  readonly #excerpts: Excerpts;
  #timer: Timer | undefined;
  #isWriting = false;
  #isClosed = false;
  #hasWarned = false;

  constructor(partition: LedQueuePartition, group: DispatcherGroup, state: GroupState, excerpts: Excerpts) {
    this.#partition = partition;
    this.#group = group;
    this.#state = state;
    this.#excerpts = excerpts;
    for (const [offset, { deadReason }] of state.tried.all) if (deadReason !== undefined) this.add(offset);
  }

  add(offset: number): void {
    this.#added.add(offset);
    this.#start(0);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #start(delayMs: number): void {
    if (this.#isWriting || this.#isClosed) return;
    this.#isWriting = true;
    this.#timer = this.#partition.services.clock.after(delayMs, () => {
      this.#writeSome(WRITE_BYTES).then(
        () => this.#ended(undefined),
        (thrown: unknown) => this.#ended(toQuireError(thrown)),
      );
    });
  }

  #ended(error: QuireError | undefined): void {
    const { topic, partition, services } = this.#partition;
    if (error !== undefined && !this.#hasWarned && !this.#isClosed) {
      const { name: group, settings } = this.#group.info;
      services.logger.warn(
        { topic, partition, group, deadLetterTopic: settings.deadLetterTopic, why: error.message },
        "dead letters wait for their topic",
      );
    }
    this.#hasWarned = error !== undefined;
    this.#isWriting = false;
    if (this.#unwritten.size + this.#added.size > 0) this.#start(error === undefined ? 0 : RETRY_MS);
  }

  /** With `bytesMax` 0, writes one dead letter without its content. */
  async #writeSome(bytesMax: number): Promise<void> {
    const { writer, services, partition } = this.#partition;
    const offsets: number[] = [];
    const letters: Letter[] = [];
    let bytes = 0;
    if (this.#unwritten.size === 0) [this.#unwritten, this.#added] = [this.#added, this.#unwritten];
    for (const offset of this.#unwritten.list(0, queueLimits.jobsAtOnce)) {
      const letter = await this.#letter(offset, bytesMax > 0);
      if (letter === undefined) this.#unwritten.delete(offset);
      else {
        offsets.push(offset);
        letters.push(letter);
        bytes += bytesOf(letter);
        if (bytes >= bytesMax) break;
      }
    }
    if (offsets.length === 0 || this.#isClosed) return;
    try {
      await services.queueCluster().writeDeadLetters(this.#group.info, partition, letters);
    } catch (thrown) {
      const isTooLarge =
        thrown instanceof QuireError && (thrown.reason === "RECORD_TOO_LARGE" || thrown.reason === "BATCH_TOO_LARGE");
      if (!isTooLarge || bytesMax === 0) throw thrown;
      return await this.#writeSome(offsets.length === 1 ? 0 : Math.ceil(bytesMax / 2));
    }
    for (const offset of offsets) this.#unwritten.delete(offset);
    const { id, settings } = this.#group.info;
    await writer.write({ kind: "bury", group: id, offsets, holdsKeys: settings.holdKeys });
  }

  async #letter(offset: number, hasContent: boolean): Promise<Letter | undefined> {
    const { batches, services, topic, partition } = this.#partition;
    const batch = this.#excerpts.find(offset) ?? (await batches.load(offset));
    const job = this.#state.tried.get(offset);
    if (batch === undefined || job?.deadReason === undefined) return undefined;
    const at = batch.positionOf(offset);
    const record = batch.problem(at) === undefined ? services.records.decode(batch.slice(at, at)) : EMPTY;
    const { key, value, headers } = hasContent ? record : EMPTY;
    const jobId = batch.job(at)?.jobId;
    const origin = {
      topic,
      partition,
      offset,
      "timestamp-ms": batch.baseTimestampMs(at) + record.timestampDeltaMs,
      group: this.#group.info.name,
      attempts: job.attempts,
      error: job.error,
      reason: job.deadReason,
      ...(jobId && { "job-id": jobId }),
      ...(!hasContent && { omitted: "the record is too large for this topic" }),
    };
    return { key, value, headers: deadLetterHeaders(headers, origin) };
  }
}
