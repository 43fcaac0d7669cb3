/** Avro as JSON text. A union shows its value, bytes are base64, and longs and decimals keep all their digits. */
import avro from "avsc";
import type { Schema } from "./fetch-schema.ts";

/** Items of zero bytes let a few bytes stand for any number of values. */
const TEXT_LENGTH_MAX = 16 * 2 ** 20;
const VALUES_PER_BYTE = 16;
const VALUES_MIN = 10_000;
const SCALE_MAX = 1_000;
const DECIMAL_BYTES_MAX = 128;

/** A number as its digits. */
class Digits {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

const LONG = avro.types.LongType.__with({
  fromBuffer: (bytes: Buffer) => bytes.readBigInt64LE(),
  toBuffer: (value: bigint) => Buffer.from(BigInt64Array.of(value).buffer),
  fromJSON: BigInt,
  toJSON: Number,
  isValid: (value: unknown) => typeof value === "bigint",
  compare: (a: bigint, b: bigint) => Number(a > b) - Number(a < b),
}) as avro.Type;

class Decimal extends avro.types.LogicalType {
  readonly #scale: number;

  constructor(schema: avro.Schema & { scale?: unknown }, options: unknown) {
    super(schema, options);
    this.#scale = Math.min(SCALE_MAX, Math.max(0, Number(schema.scale) || 0));
  }

  override _fromValue(bytes: unknown): unknown {
    if (!Buffer.isBuffer(bytes) || bytes.length > DECIMAL_BYTES_MAX) return bytes;
    const value = BigInt.asIntN(8 * bytes.length, BigInt(`0x0${bytes.toString("hex")}`));
    const digits = String(value < 0n ? -value : value).padStart(this.#scale + 1, "0");
    const point = digits.length - this.#scale;
    return new Digits(
      `${value < 0n ? "-" : ""}${digits.slice(0, point)}${this.#scale > 0 ? "." : ""}${digits.slice(point)}`,
    );
  }
}

/** The returned function throws for bytes that do not fit the schema. @throws Error for an invalid schema */
export function avroDecoder({ text, referenced }: Schema): (bytes: Buffer) => string {
  const options = { registry: {}, logicalTypes: { decimal: Decimal }, wrapUnions: true, omitRecordMethods: true };
  const parse = (json: string): avro.Type => avro.Type.forSchema(JSON.parse(json, withoutDefaults), options);
  for (const json of referenced) parse(json);
  const type = parse(text);
  // Confluent's serializers write a value of this schema without its length.
  return type.typeName === "bytes" ? leafText : (bytes) => new Reader(bytes).whole(type);
}

/** A reader needs none, and the library refuses some that Java accepts. */
const withoutDefaults = (key: string, value: unknown): unknown => (key === "default" ? undefined : value);

function leafText(value: unknown): string {
  if (value instanceof Digits) return value.text;
  if (typeof value === "bigint") return String(value);
  if (typeof value === "number" && !Number.isFinite(value)) return `"${value}"`;
  if (value === undefined) throw new Error("a symbol of an enum is unknown");
  return JSON.stringify(Buffer.isBuffer(value) ? value.toString("base64") : value);
}

/** The library decodes the single values. It trusts the count of an array or map, so those are read here. */
class Reader {
  readonly #bytes: Buffer;
  #at = 0;
  #valuesLeft: number;
  #text = "";

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
    this.#valuesLeft = VALUES_MIN + VALUES_PER_BYTE * bytes.length;
  }

  whole(type: avro.Type): string {
    this.#value(type);
    if (this.#at < this.#bytes.length) throw new Error(`${this.#bytes.length - this.#at} bytes follow the value`);
    return this.#text;
  }

  #value(type: avro.Type): void {
    if (--this.#valuesLeft < 0 || this.#text.length > TEXT_LENGTH_MAX) throw new Error("the value is too large");
    if (type instanceof avro.types.RecordType) this.#record(type);
    else if (type instanceof avro.types.ArrayType) this.#items("[]", () => this.#value(type.itemsType));
    else if (type instanceof avro.types.MapType)
      this.#items("{}", () => this.#member(this.#leaf(STRING), type.valuesType));
    else if (type instanceof avro.types.WrappedUnionType) this.#branch(type.types);
    else this.#text += leafText(this.#leaf(type.typeName === "long" ? LONG : type));
  }

  #record({ fields }: avro.types.RecordType): void {
    this.#text += "{";
    for (const [at, { name, type }] of fields.entries()) {
      if (at > 0) this.#text += ",";
      this.#member(name, type);
    }
    this.#text += "}";
  }

  #member(name: unknown, type: avro.Type): void {
    this.#text += `${JSON.stringify(name)}:`;
    this.#value(type);
  }

  #branch(types: readonly avro.Type[]): void {
    const type = types[this.#count()];
    if (type === undefined) throw new Error("a branch of a union is unknown");
    this.#value(type);
  }

  #items(brackets: string, item: () => void): void {
    this.#text += brackets.charAt(0);
    for (let count = this.#count(), separator = ""; count !== 0; count = this.#count()) {
      // A negative count is followed by the size of its block.
      if (count < 0) this.#count();
      for (let left = Math.abs(count); left > 0; left--, separator = ",") {
        this.#text += separator;
        item();
      }
    }
    this.#text += brackets.charAt(1);
  }

  #count(): number {
    return Number(this.#leaf(LONG));
  }

  #leaf(type: avro.Type): unknown {
    const { value, offset } = type.decode(this.#bytes, this.#at);
    if (offset < this.#at) throw new Error("the value is incomplete");
    this.#at = offset;
    return value;
  }
}

const STRING = avro.Type.forSchema("string");
