/**
 * What the reader of job details has already. Format: a list of numbers (`bytes.ts`), first `FIELDS`, then three for
 * each group.
 */
import { QuireError } from "../../../../base/errors.ts";
import { ByteReader, ByteWriter } from "../../formats/bytes.ts";

/**
 * `part` is 0 between two passes, 1 in the flows, and 2 plus its position in a group. `stamp` is that of the flows when
 * the pass began. The other fields after `term` are those of `FlowSelection`.
 */
const FIELDS = ["term", "part", "stamp", "knownOffset", "knownStamp", "endOffset", "offset", "child"] as const;

export const Part = { none: 0, flows: 1, firstGroup: 2 } as const;

export interface DetailsCursor extends Record<(typeof FIELDS)[number], number> {
  /** By the id of the group: the position in its finished jobs, and the stamp of its moved ones. */
  readonly groups: Map<number, readonly [position: number, stamp: number]>;
  /** Whether the reader has sent the cursor of another term. Not encoded. */
  readonly isRestarted: boolean;
}

export function encodeCursor(cursor: DetailsCursor): Buffer {
  const writer = new ByteWriter();
  for (const value of [...FIELDS.map((name) => cursor[name]), ...[...cursor.groups].flat(2)]) writer.number(value);
  return writer.written;
}

/**
 * Stamps are not replicated, so only the positions remain of a cursor from another term.
 *
 * @throws QuireError INVALID_FIELD
 */
export function decodeCursor(bytes: Buffer, term: number): DetailsCursor {
  const first: DetailsCursor = {
    term,
    part: Part.none,
    stamp: 0,
    knownOffset: 0,
    knownStamp: 0,
    endOffset: 0,
    offset: 0,
    child: 0,
    groups: new Map(),
    isRestarted: false,
  };
  if (bytes.length === 0) return first;
  const reader = new ByteReader(bytes);
  const next = (): number => Math.min(reader.number(), 2 ** 48);
  try {
    const cursor = { ...first };
    for (const name of FIELDS) cursor[name] = next();
    while (reader.hasMore) {
      const id = next();
      const position = next();
      const stamp = next();
      first.groups.set(id, [position, cursor.term === term ? stamp : 0]);
    }
    return cursor.term === term ? cursor : { ...first, isRestarted: true };
  } catch (cause) {
    const description = "is invalid; pass the bytes from ExportJobDetails unchanged, or none";
    throw new QuireError("INVALID_FIELD", `cursor ${description}`, {
      fields: [{ field: "cursor", description }],
      cause,
    });
  }
}
