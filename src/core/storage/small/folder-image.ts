/**
 * The image of a folder is its files in the order of their names. Each is followed by its name, its size (4 bytes,
 * little-endian) and the length of its name (1 byte). Segments sort before the checkpoint, so an append changes only
 * the last pages of the image. The database has the checksums.
 */

import { assert } from "../../../base/assert.ts";
import { KIB } from "../../../base/limits.ts";
import { ownBuffer } from "../../../base/own-buffer.ts";
import type { PageChange } from "../replica-store.ts";

/** An append rewrites half a page on average, and the database keeps about 100 bytes in memory for each page. */
const PAGE_BYTES = 2 * KIB;
const TRAILER_BYTES = 5;

type NamedBytes = readonly [name: string, bytes: Buffer];

/** The image has its own memory, because a slice of Node's pool would keep the whole pool for as long as the log. */
export function encodeImage(files: readonly NamedBytes[]): Buffer {
  const size = files.reduce((sum, [name, bytes]) => sum + bytes.length + name.length + TRAILER_BYTES, 0);
  const image = ownBuffer(size);
  let at = 0;
  for (const [name, bytes] of files.toSorted(([a], [b]) => (a < b ? -1 : 1))) {
    at += bytes.copy(image, at);
    at += image.write(name, at, "latin1");
    at = image.writeUInt32LE(bytes.length, at);
    at = image.writeUInt8(name.length, at);
  }
  return image;
}

/** The files are slices of the image. */
export function decodeImage(image: Buffer): NamedBytes[] {
  const files: NamedBytes[] = [];
  for (let end = image.length; end > 0;) {
    const nameEnd = end - TRAILER_BYTES;
    const nameAt = nameEnd - image.readUInt8(end - 1);
    end = nameAt - image.readUInt32LE(nameEnd);
    assert(end >= 0, "a file lies within the image of its folder");
    files.push([image.toString("latin1", nameAt, nameEnd), image.subarray(end, nameAt)]);
  }
  return files;
}

export function imageOfPages(pages: readonly Buffer[]): Buffer {
  const image = ownBuffer(pages.reduce((sum, page) => sum + page.length, 0));
  let at = 0;
  for (const page of pages) at += page.copy(image, at);
  return image;
}

/** Returns the changes that turn the pages of one image into those of another. */
export function changedPages({ from, to }: { readonly from: Buffer; readonly to: Buffer }): PageChange[] {
  const changes: PageChange[] = [];
  for (let at = 0; at < Math.max(from.length, to.length); at += PAGE_BYTES) {
    const bytes = to.subarray(at, at + PAGE_BYTES);
    if (bytes.equals(from.subarray(at, at + PAGE_BYTES))) continue;
    changes.push({ page: at / PAGE_BYTES, bytes: bytes.length === 0 ? undefined : bytes });
  }
  return changes;
}
