/**
 * Reads frames from reused memory, where they have the same format as on disk. A reader gets a copy, because the memory
 * may be overwritten while the reader still uses the frame.
 */
import { assert } from "../../../base/assert.ts";
import { EntryKind } from "../../../base/records/entry-kind.ts";
import type { Frame } from "../../../base/records/frame.ts";
import {
  asOutline,
  type FrameHeader,
  frameOf,
  headerBytesOf,
  readFrameHeader,
} from "../../../base/records/frame-codec.ts";
import type { ReadDetail } from "../log.ts";

export function headerAt(from: Buffer, at: number): FrameHeader {
  const header = readFrameHeader(from, at);
  assert(typeof header !== "string", () => `the header of a frame in memory is damaged (problem: ${String(header)})`);
  return header;
}

export function copyOfFrameAt(from: Buffer, at: number, detail: ReadDetail): Frame {
  const header = headerAt(from, at);
  const isOmitted = detail === "outline" && header.kind === EntryKind.records;
  const content = Buffer.allocUnsafe(header.recordIndexBytes + (isOmitted ? 0 : header.bodyBytes));
  const contentAt = at + headerBytesOf(header.version);
  from.copy(content, 0, contentAt, contentAt + content.length);
  const frame = frameOf(header, content);
  return isOmitted ? asOutline(frame, header) : frame;
}
