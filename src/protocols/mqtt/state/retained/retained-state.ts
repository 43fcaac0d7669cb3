import type { Frame } from "../../../../base/records/frame.ts";
import { ByteReader, ByteWriter } from "../../../../core/broker/formats/bytes.ts";
import type { ModuleState } from "../../../../core/broker/partition/partition-module.ts";
import { NameTable } from "./name-table.ts";
import { type Progress, readChange, readProgress, writeProgress } from "./retained-entry.ts";

const NO_PROGRESS: Progress = { revision: 0, indexedTo: 0, firstIndex: 0, homeVersion: -1 };

/** The retained messages of a partition. The leader decides every change, and replicas only store it. */
export class RetainedState implements ModuleState {
  table = new NameTable();
  progress = NO_PROGRESS;
  /** The rows with a value, and the size of these values. */
  count = 0;
  bytes = 0;

  get isEmpty(): boolean {
    return this.progress.revision === 0;
  }

  apply({ body, index }: Frame): void {
    const reader = new ByteReader(body);
    const progress = readProgress(reader);
    if (progress.revision !== this.progress.revision + 1) return;
    this.progress = {
      ...progress,
      firstIndex: this.count === 0 ? index : Math.max(progress.firstIndex, this.progress.firstIndex),
    };
    while (reader.hasMore) {
      const change = readChange(reader, index);
      const [key, row] = typeof change === "string" ? [change, undefined] : [change.key, change];
      const formerBytes = this.table.replace(key, row)?.bytes ?? 0;
      const bytes = row?.bytes ?? 0;
      this.count += Math.sign(bytes) - Math.sign(formerBytes);
      this.bytes += bytes - formerBytes;
    }
  }

  oldestNeededIndex(): number {
    return this.count === 0 ? Number.POSITIVE_INFINITY : this.progress.firstIndex;
  }

  encode(): Buffer {
    const writer = new ByteWriter();
    writeProgress(writer, this.progress);
    writer.number(this.count);
    writer.number(this.bytes);
    return Buffer.concat([writer.written, ...this.table.encode()]);
  }

  decode(content: Buffer): void {
    const reader = new ByteReader(content);
    this.progress = readProgress(reader);
    this.count = reader.number();
    this.bytes = reader.number();
    this.table = NameTable.decode(content.subarray(reader.position));
  }

  clear(): void {
    this.table = new NameTable();
    this.progress = NO_PROGRESS;
    this.count = 0;
    this.bytes = 0;
  }
}
