import { EntryKind } from "../../../base/records/entry-kind.js";
import type { Frame } from "../../../base/records/frame.js";
import { ByteReader, ByteWriter } from "../formats/bytes.js";
import type { ModuleState, PartitionModule } from "../partition/partition-module.js";

/** The newest fence in a partition's log. The metadata has the earlier ones, because growths do not overlap. */
export class FenceState implements ModuleState {
  /** The number of partitions after the growth; 0 without a fence. */
  partitions = 0;
  /** The first offset after the fence. */
  offset = 0;

  get isEmpty(): boolean {
    return this.partitions === 0;
  }

  /** The first fence of a growth counts. */
  apply({ body, baseOffset }: Frame): void {
    const partitions = new ByteReader(body).number();
    if (partitions <= this.partitions) return;
    this.partitions = partitions;
    this.offset = baseOffset;
  }

  encode(): Buffer {
    const writer = new ByteWriter();
    writer.number(this.partitions);
    writer.number(this.offset);
    return writer.written;
  }

  decode(content: Buffer): void {
    const reader = new ByteReader(content);
    this.partitions = reader.number();
    this.offset = reader.number();
  }

  clear(): void {
    this.partitions = 0;
    this.offset = 0;
  }
}

export function encodeFence(partitions: number): Buffer {
  const writer = new ByteWriter();
  writer.number(partitions);
  return writer.written;
}

export const fenceModule: PartitionModule = {
  name: "fence",
  entryKinds: [EntryKind.fence],
  section: { tag: 23, version: 1 },
  stateClass: FenceState,
};
