import { assert } from "../../base/assert.ts";
import type { Duplicate, JobOptions } from "../../base/queues/job-options.ts";
import type { Content, HeaderContent } from "../../wire/codecs/records-codec.ts";
import type { OutgoingRecord } from "../produce/outgoing-batch.ts";
import { recordSize } from "../produce/record-size.ts";
import type { WriteRequest } from "../produce/topic-writer.ts";
import { STAGING_BLOCK_BYTES, StagingBlock } from "./staging-block.ts";

/** A larger value gets memory of its own. */
const SHARED_BYTES_MAX = STAGING_BLOCK_BYTES / 8;
const NO_HEADERS: readonly HeaderContent[] = [];
const RELEASED = Symbol("released");

const ownBytes = <Given>(content: Given): Given | Buffer =>
  content instanceof Uint8Array ? Buffer.from(content) : content;

/**
 * A record that waits for the commit of its transaction. It has copies of all bytes, because the program may reuse its
 * buffers meanwhile. Records outlive garbage collections while they wait, so a plain one is a single object.
 *
 * @internal
 */
export class StagedRecord implements OutgoingRecord {
  readonly topic: string;
  /** The cluster of the `Topic` object that the program has passed, if any. */
  readonly clusterId: string | undefined;
  bytes: number;
  readonly key: Uint8Array | undefined;
  headers: readonly HeaderContent[];
  timestampMs: number;
  job: JobOptions | undefined;
  /** Set for the root of a flow. */
  declare flow?: { link(flowId: string): void };
  /** The partition that the program has chosen, if any. */
  readonly chosenPartition: number | undefined;
  /** Its position in the latest attempt to commit. */
  partition: number;
  offset: number;
  duplicate: Duplicate | undefined;
  /** The number of headers before those that tracing has added. */
  readonly #ownHeaders: number;
  /** The value, or the block that has it from `#start` to `#end`. */
  #content: Content | StagingBlock | typeof RELEASED;
  readonly #start: number = 0;
  readonly #end: number = 0;

  constructor(
    topic: string,
    { key, value, headers, timestampMs, partition, job, untraced }: WriteRequest,
    bytes: number,
    clusterId?: string,
  ) {
    this.topic = topic;
    this.clusterId = clusterId;
    this.bytes = bytes;
    this.key = ownBytes(key);
    this.headers =
      headers.length === 0 ? NO_HEADERS : headers.map((header) => ({ ...header, value: ownBytes(header.value) }));
    this.#ownHeaders = (untraced?.headers ?? headers).length;
    this.timestampMs = timestampMs;
    this.job = job;
    this.chosenPartition = partition;
    this.partition = -1;
    this.offset = -1;
    if (typeof value !== "object" || value.length > SHARED_BYTES_MAX) this.#content = ownBytes(value);
    else {
      this.#content = StagingBlock.add(value);
      this.#end = this.#content.end;
      this.#start = this.#end - value.length;
    }
  }

  /** Makes the record smaller, if tracing has added headers. */
  dropTraceHeaders(): void {
    this.headers = this.headers.slice(0, this.#ownHeaders);
    this.bytes = recordSize(this);
  }

  get value(): Content {
    const content = this.#content;
    assert(content !== RELEASED, "the value of a released record is not read");
    return content instanceof StagingBlock ? content.memory.subarray(this.#start, this.#end) : content;
  }

  get request(): WriteRequest {
    const { key, value, headers, timestampMs, chosenPartition, job } = this;
    const request = { key, value, headers, timestampMs, partition: chosenPartition, job };
    return headers.length === this.#ownHeaders
      ? request
      : { ...request, untraced: { ...request, headers: headers.slice(0, this.#ownHeaders) } };
  }

  /** Gives up the value, whose memory other records may then use. */
  release(): void {
    if (this.#content instanceof StagingBlock) this.#content.release();
    this.#content = RELEASED;
  }
}
