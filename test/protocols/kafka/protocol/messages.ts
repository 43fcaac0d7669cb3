/**
 * Random messages of Kafka's protocol. They are made from the schemas without the generator's code, so that a fault of
 * that code shows.
 */
import { readFileSync } from "node:fs";
import type { ApiFacts } from "../../../../src/protocols/kafka/protocol/api-codec.ts";
import * as fc from "../../../support/fast-check.ts";

interface SchemaField {
  readonly name: string;
  readonly type: string;
  readonly versions: string;
  readonly nullableVersions?: string;
  readonly fields?: readonly SchemaField[];
}

interface Schema {
  readonly fields: readonly SchemaField[];
  readonly commonStructs?: readonly SchemaField[];
}

const integer = (bits: number) => fc.integer({ min: -(2 ** (bits - 1)), max: 2 ** (bits - 1) - 1 });
/** The writer copies short bytes and slices long ones. */
const bytes = fc.oneof(fc.nat(5), fc.constantFrom(127, 128, 600)).map((length) => Buffer.alloc(length, `${length}xyz`));

const PRIMITIVES: Readonly<Record<string, fc.Arbitrary<unknown>>> = {
  bool: fc.boolean(),
  int8: integer(8),
  int16: integer(16),
  uint16: fc.nat(0xffff),
  int32: integer(32),
  int64: fc.maxSafeInteger(),
  float64: fc.double({ noNaN: true }),
  uuid: fc.uuid(),
  string: fc.constantFrom("", "a", "orders", "größe 📦", "x".repeat(127)),
  bytes,
  records: bytes,
};

export const versionsOf = ({ minVersion, maxVersion }: ApiFacts): number[] =>
  Array.from({ length: maxVersion - minVersion + 1 }, (_, i) => minVersion + i);

/** Returns messages with exactly the fields of a version. @param name of a schema, such as `JoinGroupRequest` */
export function messageOf(name: string, version: number): fc.Arbitrary<object> {
  const text = readFileSync(new URL(`../../../../scripts/kafka-codec/schemas/${name}.json`, import.meta.url), "utf8");
  const schema: Schema = JSON.parse(text.replace(/^\s*\/\/.*$/gm, ""));
  const has = (range = "none"): boolean => {
    const [from = 0, to = from] = range.replace("+", "-99").split("-").map(Number);
    return from <= version && version <= to;
  };
  const structOf = (fields: readonly SchemaField[]): fc.Arbitrary<object> => {
    const present = fields.filter(({ versions }) => has(versions));
    return fc.record(
      Object.fromEntries(
        present.map((field) => [field.name.replace(/^./, (first) => first.toLowerCase()), fieldOf(field)]),
      ),
    );
  };
  const fieldOf = ({ type, fields, nullableVersions }: SchemaField): fc.Arbitrary<unknown> => {
    const element = type.replace("[]", "");
    const one =
      PRIMITIVES[element] ??
      structOf(fields ?? schema.commonStructs?.find((common) => common.name === element)?.fields ?? []);
    const value = element === type ? one : fc.array(one, { maxLength: 2 });
    return has(nullableVersions) ? fc.option(value) : value;
  };
  return structOf(schema.fields);
}
