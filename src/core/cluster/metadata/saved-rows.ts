import { KIB } from "../../../base/limits.ts";
import type { Sliced } from "../../../base/scheduler/sliced.ts";

/** The JSON of a snapshot, with the long lists still to be written. */
type Part = string | SavedRows<unknown>;

const CHUNK_LENGTH = 64 * KIB;

/**
 * A long list in a snapshot. It copies only the references to its items, and converts them to rows later, so later
 * commands must replace an item and not change it.
 */
export class SavedRows<Row> {
  readonly length: number;
  readonly at: (position: number) => Row;

  private constructor(length: number, at: (position: number) => Row) {
    this.length = length;
    this.at = at;
  }

  static of<Item, Row>(items: Iterable<Item>, rowOf: (item: Item, position: number) => Row): SavedRows<Row> {
    const copy = [...items];
    return new SavedRows(copy.length, (position) => rowOf(copy[position] as Item, position));
  }

  *[Symbol.iterator](): Iterator<Row> {
    for (let position = 0; position < this.length; position++) yield this.at(position);
  }

  toJSON(): Row[] {
    return [...this];
  }
}

/** The fields of a snapshot as `save` returns them, where each list may be `SavedRows`. */
export type Saving<Fields> = {
  readonly [Field in keyof Fields]: Fields[Field] extends readonly (infer Row)[]
    ? Fields[Field] | SavedRows<Row>
    : Fields[Field];
};

/**
 * Returns a computation whose result equals the bytes of `JSON.stringify(snapshot)`. Everything but the `SavedRows` is
 * read within this call.
 *
 * @param depth how deep `SavedRows` may lie. With 2, they are fields of the snapshot, or fields of such a field
 */
export function jsonInSlices(snapshot: object, depth = 2): Sliced<Buffer> {
  return write(partsOf(snapshot, depth));
}

function partsOf(value: unknown, depth: number): Part[] {
  if (value instanceof SavedRows) return [value];
  if (depth === 0 || value?.constructor !== Object) return [JSON.stringify(value)];
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  const inner = fields.flatMap(([name, field], at) => [
    `${at === 0 ? "" : ","}${JSON.stringify(name)}:`,
    ...partsOf(field, depth - 1),
  ]);
  return ["{", ...inner, "}"];
}

function* write(parts: readonly Part[]): Sliced<Buffer> {
  const chunks: Buffer[] = [];
  let text = "";
  for (const part of parts) {
    if (typeof part === "string") {
      text += part;
      continue;
    }
    text += "[";
    for (let at = 0; at < part.length; at++) {
      text += `${at === 0 ? "" : ","}${JSON.stringify(part.at(at))}`;
      if (text.length >= CHUNK_LENGTH) {
        chunks.push(Buffer.from(text));
        text = "";
      }
      yield;
    }
    text += "]";
  }
  chunks.push(Buffer.from(text));
  const bytes = Buffer.allocUnsafe(chunks.reduce((sum, { length }) => sum + length, 0));
  let end = 0;
  for (const chunk of chunks) {
    end += chunk.copy(bytes, end);
    yield;
  }
  return bytes;
}
