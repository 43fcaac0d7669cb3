import type { ModuleState } from "../../partition-module.js";
import { ByteReader, ByteWriter } from "../../queues/state/bytes.js";
import { OffsetSet } from "../../queues/state/offset-set.js";

/** The offsets of aborted records in a partition. Those before the log start offset are forgotten at the next abort. */
export class AbortedOffsets implements ModuleState {
  offsets = new OffsetSet();

  get isEmpty(): boolean {
    return this.offsets.size === 0;
  }

  /** No entry is applied here: `OpenTransactions` adds the offsets. */
  apply(): void {}

  encode(): Buffer {
    const writer = new ByteWriter();
    this.offsets.write(writer);
    return writer.written;
  }

  decode(content: Buffer): void {
    this.offsets = new OffsetSet().read(new ByteReader(content));
  }

  clear(): void {
    this.offsets = new OffsetSet();
  }
}
