import assert from "node:assert/strict";
import { test } from "node:test";
import protobuf from "protobufjs";
import { type Compatibility, checkCompatibility } from "../../../src/client/index.ts";

const file = (fields: string, syntax = "proto3") =>
  ({
    format: "protobuf",
    definition: `syntax = "${syntax}"; package shop; import "google/protobuf/timestamp.proto"; message Order { ${fields} }`,
  }) as const;

async function problems(old: string, next: string, compatibility: Compatibility, syntax?: string): Promise<string> {
  const report = await checkCompatibility(file(old, syntax), file(next, syntax), compatibility);
  return report.problems.map(({ path, reason }) => `${path}: ${reason}`).join("\n");
}

const FINE = /^$/;
const CHANGES: readonly (readonly [
  what: string,
  old: string,
  next: string,
  backward: RegExp,
  forward: RegExp,
  syntax?: string,
])[] = [
  ["a field is added", "int32 a = 1;", "int32 a = 1; google.protobuf.Timestamp at = 2;", FINE, FINE],
  ["a field is renamed", "int32 a = 1;", "int32 b = 1;", FINE, FINE],
  ["a field is removed and reserved", "int32 a = 1;", "reserved 1;", FINE, FINE],
  ["a field is removed", "int32 a = 1;", "", /\$\.a: .*add "reserved 1;"/, /reserved 1/],
  [
    "a reserved number is used",
    "reserved 1 to 3;",
    "reserved 1, 3; int32 a = 2;",
    /"reserved 1 to 3;" of the old schema must stay/,
    /must stay/,
  ],
  [
    "two fields swap their numbers",
    "int32 a = 1; int32 b = 2;",
    "int32 a = 2; int32 b = 1;",
    /moved from number 1 to 2/,
    /moved/,
  ],
  [
    "a nested type is widened",
    "message I { int32 n = 1; I next = 2; } I i = 1;",
    "message J { int64 n = 1; J next = 2; } J i = 1;",
    FINE,
    /^\$\.i\.n: field 1 is int64/,
  ],
  ["an enum gets a value", "enum S { A = 0; } S s = 1;", "enum S { A = 0; B = 1; } S s = 1;", FINE, /the value B = 1/],
  [
    "fields move into a oneof",
    "int32 a = 1; int32 b = 2;",
    "oneof x { int32 a = 1; int32 b = 2; }",
    /keeps only one/,
    FINE,
  ],
  [
    "a map changes its key",
    "map<string, int32> m = 1;",
    "map<int32, int32> m = 1;",
    /a map from string/,
    /a map from int32/,
  ],
  ["a required field is added", "", "required int32 a = 1;", /requires field 1/, FINE, "proto2"],
  [
    "a default changes",
    "optional int32 a = 1;",
    "optional int32 a = 1 [default = 5];",
    /defaults/,
    /defaults/,
    "proto2",
  ],
  [
    "a default becomes nan",
    "optional double a = 1;",
    "optional double a = 1 [default = nan];",
    /defaults/,
    /defaults/,
    "proto2",
  ],
];

for (const [what, old, next, backward, forward, syntax] of CHANGES) {
  test(what, async () => {
    assert.match(await problems(old, next, "backward", syntax), backward);
    assert.match(await problems(old, next, "forward", syntax), forward);
  });
}

test("every change of a field's type that the check accepts keeps extreme values in protobufjs", async () => {
  const [int32, uint32, int64, uint64] = [
    ["-2147483648", "2147483647"],
    ["4294967295"],
    ["-9223372036854775808"],
    ["18446744073709551615"],
  ];
  const samples = {
    int32,
    sint32: int32,
    sfixed32: int32,
    uint32,
    fixed32: uint32,
    int64,
    sint64: int64,
    sfixed64: int64,
    uint64,
    fixed64: uint64,
  };
  const types = Object.entries({
    ...samples,
    float: [0.5],
    double: [0.1],
    bool: [true],
    string: ["é"],
    bytes: [Buffer.from([255])],
  });
  const fields = types.flatMap(([type, values]) => [
    { text: `${type} a = 1;`, values: values as unknown[] },
    { text: `repeated ${type} a = 1;`, values: [[...values, ...values]] },
  ]);
  const shown = (value: unknown) =>
    [value].flat().map((each) => Buffer.from(each instanceof Uint8Array ? each : String(each)).toString("hex"));
  const typeOf = (text: string) => protobuf.parse(`syntax = "proto3"; message M { ${text} }`).root.lookupType("M");
  let accepted = 0;
  for (const writer of fields) {
    for (const reader of fields) {
      if ((await problems(writer.text, reader.text, "backward")) !== "") continue;
      accepted += 1;
      const [from, to] = [typeOf(writer.text), typeOf(reader.text)];
      for (const a of writer.values) {
        const read = to.toObject(to.decode(from.encode(from.fromObject({ a })).finish()), { longs: String });
        assert.deepEqual(shown(read["a"]), shown(a), `${writer.text} as ${reader.text}`);
      }
    }
  }
  assert.ok(accepted > fields.length);
});

test("a file can import each well-known file, alone or with the others, and declare custom options", async () => {
  // Many programs load this library, which changes the files that protobufjs knows.
  await import("@grpc/proto-loader");
  const types = Object.entries({
    any: "Any",
    api: "Api",
    descriptor: "FileDescriptorSet",
    source_context: "SourceContext",
    struct: "Struct",
    type: "Type",
  });
  for (const used of [...types.map((one) => [one]), types]) {
    const imports = used.map(([name]) => `import "google/protobuf/${name}.proto";`).join(" ");
    const fields = used.map(([name, type], at) => `google.protobuf.${type} ${name} = ${at + 1};`).join(" ");
    const schema = {
      format: "protobuf",
      definition: `syntax = "proto3"; ${imports} message Order { ${fields} }`,
    } as const;
    assert.deepEqual((await checkCompatibility(schema, schema, "full")).problems, []);
  }
  const option =
    'import "google/protobuf/descriptor.proto"; extend google.protobuf.FieldOptions { bool secret = 50000; }';
  const next = {
    format: "protobuf",
    definition: `syntax = "proto3"; package shop; ${option} message Order { int32 a = 1 [(secret) = true]; }`,
  } as const;
  assert.deepEqual((await checkCompatibility(file("int32 a = 1;"), next, "full")).problems, []);
});

test("a file that cannot be checked is refused, and formats are never compatible", async () => {
  for (const [schema, message] of [
    [file("int32 a = ;"), /cannot be read: illegal/],
    [file("Missing a = 1;"), /Missing/],
    [{ ...file(""), message: "Other" }, /no message Other/],
    [{ format: "protobuf", definition: 'import "money.proto"; message M {}' }, /copy the imported messages/],
  ] as const)
    await assert.rejects(checkCompatibility(file(""), schema), { reason: "INVALID_SCHEMA", message });
  assert.equal((await checkCompatibility(file(""), { format: "json-schema", definition: {} })).isCompatible, false);
});
