/**
 * The format of partition snapshots: a version byte, then sections. Numbers are little-endian.
 *
 * | version | head of a section |
 * | --- | --- |
 * | 1 | tag u8, content length u32 |
 * | 2 | tag u16, section version u16, content length u32 |
 *
 * Brokers write version 2. Version 1 is in the data folders of release 0.1.0, and later releases up to 0.5.0 wrote it
 * for partitions without a frame of version 2.
 */
import { assert } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";

export interface SnapshotSection<Content = Buffer> {
  readonly tag: number;
  /** The version of the content's encoding. Always 1 in a snapshot of version 1. */
  readonly version: number;
  readonly content: Content;
}

const VERSION = 2;
const HEAD_BYTES = { 1: 5, 2: 8 } as const;

/** The content of a section may be given in parts. */
export function encodeSnapshot(sections: readonly SnapshotSection<Buffer | Buffer[]>[]): Buffer {
  const pieces: Buffer[] = [Buffer.from([VERSION])];
  for (const section of sections) {
    const head = Buffer.allocUnsafe(HEAD_BYTES[VERSION]);
    head.writeUInt16LE(section.tag, 0);
    head.writeUInt16LE(section.version, 2);
    const parts = [section.content].flat();
    const contentBytes = parts.reduce((sum, { length }) => sum + length, 0);
    head.writeUInt32LE(contentBytes, head.length - 4);
    pieces.push(head, ...parts);
  }
  return Buffer.concat(pieces);
}

/**
 * Decodes a snapshot. The contents of its sections are slices of `snapshot`, not copies.
 *
 * @throws QuireError UNSUPPORTED for a newer format
 */
export function decodeSnapshot(snapshot: Buffer): SnapshotSection[] {
  const version = snapshot.readUInt8(0);
  if (version !== 1 && version !== 2)
    throw newerSnapshot(`partition snapshot has version ${version}, this broker knows 1 and 2`);
  const sections: SnapshotSection[] = [];
  for (let at = 1; at < snapshot.length;) {
    const contentAt = at + HEAD_BYTES[version];
    assert(contentAt <= snapshot.length, "the head of a section is complete");
    const end = contentAt + snapshot.readUInt32LE(contentAt - 4);
    assert(end <= snapshot.length, "the content of a section is complete");
    const content = snapshot.subarray(contentAt, end);
    if (version === 1) sections.push({ tag: snapshot.readUInt8(at), version: 1, content });
    else sections.push({ tag: snapshot.readUInt16LE(at), version: snapshot.readUInt16LE(at + 2), content });
    at = end;
  }
  return sections;
}

export const newerSnapshot = (what: string): QuireError =>
  new QuireError("UNSUPPORTED", `${what}; run the version that wrote it`);
