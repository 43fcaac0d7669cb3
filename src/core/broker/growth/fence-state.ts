import { EntryKind } from "../../../base/records/entry-kind.ts";
import type { Frame } from "../../../base/records/frame.ts";
import { ByteReader, ByteWriter } from "../formats/bytes.ts";
import type { ModuleState, PartitionModule } from "../partition/partition-module.ts";

/** The newest fence in a partition's log. The metadata has the earlier ones, because growths do not overlap. */
export class FenceState implements ModuleState {
  /** The number of partitions after the growth; 0 without a fence. */
  partitions = 0;
  /** The first offset after the fence. */
  offset = 0;
  /** The cluster that has written the fence. The metadata of a recovered cluster may have lost the growth. */
  clusterId = "";

  get isEmpty(): boolean {
    return this.partitions === 0;
  }

  /** A leader proposes a fence only if it is newer than the applied one. */
  apply({ body, baseOffset }: Frame): void {
    this.#read(new ByteReader(body));
    this.offset = baseOffset;
  }

  encode(): Buffer {
    const writer = new ByteWriter();
    writer.number(this.offset);
    return Buffer.concat([writer.written, encodeFence(this)]);
  }

  decode(content: Buffer): void {
    const reader = new ByteReader(content);
    this.offset = reader.number();
    this.#read(reader);
  }

  clear(): void {
    this.partitions = 0;
    this.offset = 0;
    this.clusterId = "";
  }

  #read(reader: ByteReader): void {
    this.partitions = reader.number();
    this.clusterId = reader.text();
  }
}

export function encodeFence({ partitions, clusterId }: Pick<FenceState, "partitions" | "clusterId">): Buffer {
  const writer = new ByteWriter();
  writer.number(partitions);
  writer.text(clusterId);
  return writer.written;
}

export const fenceModule: PartitionModule = {
  name: "fence",
  entryKinds: [EntryKind.fence],
  section: { tag: 23, version: 1 },
  stateClass: FenceState,
};
