/** The parsers for schemas. Each input is also compared with a valid schema, in both directions. */
import { checkCompatibility, type SchemaSource } from "../../src/client/index.ts";
import type { Target } from "./target.ts";

const JSON_SCHEMA = JSON.stringify({
  type: "object",
  properties: {
    id: { type: "integer", minimum: 1 },
    parts: { items: { $ref: "#" } },
    state: { $ref: "#/$defs/state" },
  },
  required: ["id"],
  $defs: { state: { oneOf: [{ enum: ["a", 1] }, { type: "null" }] } },
});
const PROTO =
  'syntax = "proto3"; package shop; message Order { reserved 4 to 6; int32 id = 1; map<string, Order> parts = 2; oneof by { S s = 3; } enum S { A = 0; } }';

const target = (name: string, format: SchemaSource["format"], definition: string): Target => ({
  name,
  valid: () => [Buffer.from(definition)],
  parse: (bytes) => checkCompatibility({ format, definition }, { format, definition: bytes.toString() }, "full"),
  refusals: ["INVALID_SCHEMA"],
  memoryPerByte: 10_000,
});

export const schemaTargets: readonly Target[] = [
  // The comparison of a recursive schema allocates up to 20,000 bytes for each byte.
  { ...target("a JSON Schema", "json-schema", JSON_SCHEMA), garbagePerByte: 20_000 },
  target("a Protobuf file", "protobuf", PROTO),
];
