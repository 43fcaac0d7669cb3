import { murmur2 } from "../../../../base/algorithms/murmur2.ts";
import { flowLimits } from "../../../../base/queues/flow-link.ts";
import type { ByteReader, ByteWriter } from "../../formats/bytes.ts";
import { OffsetSet } from "../../formats/offset-set.ts";

/** Bounds the memory for the ids of flows. A collision only delays the answer that a job is unknown. */
const HASH_MASK = 2 ** 22 - 1;

const hashOf = (flowId: string): number => murmur2(Buffer.from(flowId)) & HASH_MASK;

/**
 * The restored jobs of flows for which a partition has no room yet. The first `flowLimits.backlogJobs` have a mark that
 * is never due, until the leader loads their links from their records. The others are in the tail, and take no memory.
 *
 * The backlog refuses nothing, because no worker frees room during a restore.
 */
export class FlowBacklog {
  /** The jobs with marks. */
  readonly offsets = new OffsetSet();
  /**
   * The range of the log whose flow jobs have no marks yet. It follows `offsets`, and may also contain other records.
   */
  #tail: { readonly from: number; readonly to: number } | undefined;
  /** The offset of each flow's last job, by the hash of its id. */
  readonly #lastOffsets = new Map<number, number>();

  get tail(): { readonly from: number; readonly to: number } | undefined {
    return this.#tail;
  }

  get isEmpty(): boolean {
    return this.offsets.size === 0 && this.#tail === undefined;
  }

  isInTail(offset: number): boolean {
    return this.#tail !== undefined && offset >= this.#tail.from && offset < this.#tail.to;
  }

  add(offset: number, flowId: string): void {
    if (this.#tail === undefined && this.offsets.size < flowLimits.backlogJobs) this.offsets.add(offset);
    else this.#tail = { from: this.#tail?.from ?? offset, to: offset + 1 };
    this.#lastOffsets.set(hashOf(flowId), offset);
  }

  /** Removes the records before `to` from the tail. `offsets` are its jobs that have got marks. */
  shortenTail(to: number, offsets: readonly number[]): void {
    for (const offset of offsets) this.offsets.add(offset);
    if (this.#tail !== undefined)
      this.#tail = to < this.#tail.to ? { ...this.#tail, from: Math.max(this.#tail.from, to) } : undefined;
    if (this.isEmpty) this.#lastOffsets.clear();
  }

  /** Returns whether the job was in `offsets`. */
  take(offset: number): boolean {
    if (!this.offsets.has(offset)) return false;
    this.offsets.delete(offset);
    if (this.isEmpty) this.#lastOffsets.clear();
    return true;
  }

  /** Whether a job of this flow may still be loaded. */
  mayHave(flowId: string): boolean {
    return (
      (this.#lastOffsets.get(hashOf(flowId)) ?? -1) >=
      Math.min(this.offsets.next(0), this.#tail?.from ?? Number.POSITIVE_INFINITY)
    );
  }

  write(writer: ByteWriter): void {
    this.offsets.write(writer);
    writer.number(this.#tail?.from ?? 0);
    writer.number(this.#tail?.to ?? 0);
    writer.number(this.#lastOffsets.size);
    for (const [hash, offset] of this.#lastOffsets) {
      writer.number(hash);
      writer.number(offset);
    }
  }

  static read(reader: ByteReader): FlowBacklog {
    const backlog = new FlowBacklog();
    backlog.offsets.read(reader);
    const tail = { from: reader.number(), to: reader.number() };
    if (tail.from < tail.to) backlog.#tail = tail;
    for (let left = reader.number(); left > 0; left--) backlog.#lastOffsets.set(reader.number(), reader.number());
    return backlog;
  }
}
