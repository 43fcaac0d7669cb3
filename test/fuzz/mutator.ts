/** Damages valid messages. The same seed gives the same damage. */
import { ProtoReader } from "../../src/wire/protobuf/proto-reader.ts";

/** Returns a whole number from 0 to `bound` − 1. */
export type Draw = (bound: number) => number;

/** Marsaglia's xorshift32. */
export function drawFrom(seed: number): Draw {
  let state = Math.imul(seed, 0x9e37_79b1) | 1;
  return (bound) => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return Math.floor(((state >>> 0) / 2 ** 32) * bound);
  };
}

export const pick = <Item>(draw: Draw, items: readonly Item[]): Item => items[draw(items.length)] as Item;

export function varint(value: number): Buffer {
  const bytes: number[] = [];
  let rest = value;
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push((rest % 128) + 128);
  return Buffer.from([...bytes, rest]);
}

/** Returns a protobuf field with a length. */
export const field = (number: number, content: Buffer): Buffer =>
  Buffer.concat([varint(number * 8 + 2), varint(content.length), content]);

export const repeated = (bytes: Buffer, count: number): Buffer =>
  bytes.length === 0 ? bytes : Buffer.alloc(bytes.length * count, bytes);

/** Numbers at the edges of their types, as varints and as little-endian integers. */
const EDGES = [
  ...[0, 1, 127, 128, 1_000_000, 2 ** 31 - 1, 2 ** 31, 2 ** 32 - 1, 2 ** 32, 2 ** 53 - 1, 2 ** 53].map(varint),
  ...["ffffffffffffffffff01", "ff".repeat(160), "00000000", "ffffff7f", "00000080", "ffffffff", "ffffffffffffff7f"].map(
    (hex) => Buffer.from(hex, "hex"),
  ),
];
const JSON_VALUES = [
  "null",
  "-1",
  "0.5",
  "1e999",
  '"text"',
  "[]",
  "{}",
  "[null]",
  "[[]]",
  '{"toString":0}',
  '{"length":9}',
];
const BYTES_MAX = 65_536;

const replaced = (bytes: Buffer, from: number, to: number, by: Buffer): Buffer =>
  Buffer.concat([bytes.subarray(0, from), by, bytes.subarray(to)]);

type Mutation = (bytes: Buffer, draw: Draw, other: Buffer) => Buffer;

const atRandom =
  (change: (bytes: Buffer, at: number, draw: Draw, other: Buffer) => Buffer): Mutation =>
  (bytes, draw, other) =>
    change(bytes, draw(bytes.length), draw, other);

const MUTATIONS: readonly Mutation[] = [
  atRandom((bytes, at, draw) => replaced(bytes, at, at + 1, Buffer.of((bytes[at] ?? 0) ^ (1 << draw(8))))),
  atRandom((bytes, at, draw) => replaced(bytes, at, at + 1, Buffer.of(draw(256)))),
  atRandom((bytes, at) => bytes.subarray(0, at)),
  atRandom((bytes, at, draw) => replaced(bytes, at, at + draw(16), Buffer.alloc(0))),
  atRandom((bytes, at, draw) => replaced(bytes, at, at + 1, pick(draw, EDGES))),
  atRandom((bytes, at, draw) => {
    const edge = pick(draw, EDGES);
    const aligned = at - (at % 4);
    return replaced(bytes, aligned, aligned + edge.length, edge);
  }),
  atRandom((bytes, at, draw) => replaced(bytes, at, at, repeated(bytes.subarray(at, at + 1 + draw(8)), 1 << draw(11)))),
  atRandom((bytes, at, draw, other) => replaced(bytes, at, bytes.length, other.subarray(draw(other.length)))),
  withinField,
  withinField,
  replaceJsonValue,
];

/**
 * Damages, empties or repeats a nested message and corrects its length. Otherwise nearly all damage would be found at
 * the top level.
 */
function withinField(bytes: Buffer, draw: Draw, other: Buffer): Buffer {
  const spans: { number: number; from: number; start: number; to: number }[] = [];
  const reader = new ProtoReader(bytes);
  try {
    for (let from = 0, tag = reader.tag(); tag !== 0; from = reader.position, tag = reader.tag()) {
      if ((tag & 7) === 2) spans.push({ number: tag >>> 3, from, start: reader.span(), to: reader.position });
      else reader.skip(tag);
    }
  } catch {
    // The bytes are not protobuf from here on.
  }
  if (spans.length === 0) return pick(draw, MUTATIONS.slice(0, 2))(bytes, draw, other);
  const { number, from, start, to } = pick(draw, spans);
  const content = draw(8) === 0 ? Buffer.alloc(0) : pick(draw, MUTATIONS)(bytes.subarray(start, to), draw, other);
  return replaced(
    bytes,
    from,
    to,
    repeated(field(number, content), content.length < 32 && draw(4) === 0 ? 1 << draw(11) : 1),
  );
}

function replaceJsonValue(bytes: Buffer, draw: Draw, other: Buffer): Buffer {
  const values = [...bytes.toString("latin1", 0, 2_000).matchAll(/(?=(\d+|"\w*"(?!:)|\[[^[\]]*\]|\{[^{}]*\}))/g)];
  if (values.length === 0 || !bytes.includes("[")) return withinField(bytes, draw, other);
  const { index, 1: value = "" } = pick(draw, values);
  return replaced(bytes, index, index + value.length, Buffer.from(pick(draw, JSON_VALUES)));
}

/** Returns one of the valid messages after one to three mutations. */
export function mutate(valid: readonly Buffer[], draw: Draw): Buffer {
  let bytes = pick(draw, valid);
  for (let left = 1 + draw(3); left > 0; left--)
    bytes = pick(draw, MUTATIONS)(bytes, draw, pick(draw, valid)).subarray(0, BYTES_MAX);
  return Buffer.from(bytes);
}
