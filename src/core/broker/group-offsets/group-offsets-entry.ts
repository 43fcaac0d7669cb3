import { assert, assertSafeInteger } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import { type Offset, offset } from "../../../base/ids.ts";
import { corruptEntry, readEntryNumber } from "../formats/corrupt-entry.ts";

/**
 * A change to the state of a consumer group in a partition. A change has no effect if the partition knows a newer
 * generation of the group when the entry is applied.
 */
export type GroupOffsetChange =
  /**
   * Generations before `generation` can no longer commit. The partition has a new owner, or a reset follows. A
   * committed offset of generation `since` or older belongs to a deleted group of the same name, and is removed.
   */
  | { readonly kind: "claim"; readonly group: string; readonly generation: number; readonly since: number }
  /** The group has processed all records below `offset`. */
  | { readonly kind: "commit"; readonly group: string; readonly generation: number; readonly offset: Offset }
  /** The group continues at `offset`, which may be lower than before. */
  | { readonly kind: "reset"; readonly group: string; readonly generation: number; readonly offset: Offset }
  /** The group was deleted. */
  | { readonly kind: "forget"; readonly group: string; readonly generation: number };

export interface GroupOffsetsEntry {
  /** The time at which the leader proposed the entry, by its own clock, in milliseconds since 1970. */
  readonly nowMs: number;
  readonly changes: readonly GroupOffsetChange[];
}

const VERSION = 1;
const Kind = { claim: 1, commit: 2, reset: 3, forget: 4 } as const;
const HEAD_BYTES = 1 + 8;
/**
 * The size of a change without the name of the group: the kind, the length of the name, the generation and a second
 * number.
 */
const CHANGE_BYTES = 1 + 1 + 8 + 8;

export const groupOffsetChangeBytes = ({ group }: GroupOffsetChange): number => CHANGE_BYTES + group.length;

/**
 * Encodes the version (u8), the time and the changes. Each change has its kind (u8), the length of the group's name
 * (u8), the name in ASCII, the generation and a second number: `since` for a claim, 0 for a deleted group, otherwise
 * the offset. The time, the generation and the second number are int64, little-endian.
 */
export function encodeGroupOffsetsEntry({ nowMs, changes }: GroupOffsetsEntry): Buffer {
  const body = Buffer.allocUnsafe(
    changes.reduce((bytes, change) => bytes + groupOffsetChangeBytes(change), HEAD_BYTES),
  );
  body[0] = VERSION;
  let at = writeInt64(body, 1, nowMs);
  for (const change of changes) {
    const { length } = change.group;
    assert(length > 0 && length <= 0xff, "the name of a group has 1 to 255 characters");
    body[at] = Kind[change.kind];
    body[at + 1] = length;
    assert(body.write(change.group, at + 2, "latin1") === length, "the name of a group is written completely");
    at = writeInt64(body, at + 2 + length, change.generation);
    at = writeInt64(body, at, lastNumberOf(change));
  }
  return body;
}

/** @throws QuireError UNSUPPORTED for the format of a newer release; LOG_CORRUPT */
export function decodeGroupOffsetsEntry(body: Buffer): GroupOffsetsEntry {
  if (body.length < HEAD_BYTES) throw corruptEntry("a groupOffsets entry lacks its head");
  if (body[0] !== VERSION) throw newer(`a groupOffsets entry has version ${body[0]}`);
  const changes: GroupOffsetChange[] = [];
  for (let at = HEAD_BYTES; at < body.length;) {
    const length = body[at + 1] ?? 0;
    const end = at + CHANGE_BYTES + length;
    if (length === 0 || end > body.length) throw corruptEntry("a change in a groupOffsets entry is incomplete");
    changes.push(
      readChange(
        body[at] ?? 0,
        body.toString("latin1", at + 2, at + 2 + length),
        readEntryNumber(body, end - 16),
        readEntryNumber(body, end - 8),
      ),
    );
    at = end;
  }
  return { nowMs: readEntryNumber(body, 1), changes };
}

const lastNumberOf = (change: GroupOffsetChange): number =>
  change.kind === "claim" ? change.since : change.kind === "forget" ? 0 : change.offset;

function readChange(kind: number, group: string, generation: number, lastNumber: number): GroupOffsetChange {
  switch (kind) {
    case Kind.claim:
      return { kind: "claim", group, generation, since: lastNumber };
    case Kind.commit:
      return { kind: "commit", group, generation, offset: offset(lastNumber) };
    case Kind.reset:
      return { kind: "reset", group, generation, offset: offset(lastNumber) };
    case Kind.forget:
      return { kind: "forget", group, generation };
    default:
      throw newer(`a groupOffsets entry has a change of kind ${kind}`);
  }
}

const newer = (what: string): QuireError =>
  new QuireError("UNSUPPORTED", `${what}, which this broker does not know; run the version that wrote it`);

const writeInt64 = (into: Buffer, at: number, value: number): number =>
  into.writeBigInt64LE(BigInt(assertSafeInteger(value, "number in a groupOffsets entry")), at);
