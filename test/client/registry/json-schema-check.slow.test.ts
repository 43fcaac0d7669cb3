import assert from "node:assert/strict";
import { test } from "node:test";
import { Ajv2020 } from "ajv/dist/2020.js";
import * as v from "valibot";
import { z } from "zod";
import { type Compatibility, checkCompatibility } from "../../../src/client/index.ts";
import { jsonSchemaFindings } from "../../../src/client/registry/json-schema-check.ts";
import * as fc from "../../support/fast-check.ts";

const DRAFT_7 = "http://json-schema.org/draft-07/schema#";
const source = (schema: unknown) => ({ format: "json-schema", definition: JSON.stringify(schema) }) as const;

async function problems(old: unknown, next: unknown, compatibility: Compatibility = "backward"): Promise<string> {
  const report = await checkCompatibility(source(old), source(next), compatibility);
  assert.equal(report.isCompatible, report.problems.length === 0);
  return report.problems.map(({ direction, path, reason }) => `${direction} ${path}: ${reason}`).join("\n");
}

const order = (fields: z.ZodRawShape) => z.toJSONSchema(z.object({ id: z.uuid(), ...fields }));
const event = (...kinds: string[]) =>
  z.discriminatedUnion("kind", kinds.map((kind) => z.object({ kind: z.literal(kind), n: z.int() })) as never);
const tree = (value: object) => ({
  $ref: "#/$defs/t",
  $defs: { t: { type: "object", properties: { value, children: { items: { $ref: "#/$defs/t" } } } } },
});

/** Each change is backward compatible, and has this problem in the other direction. */
const WIDENINGS: readonly (readonly [what: string, old: unknown, next: unknown, problem: RegExp])[] = [
  [
    "an optional property is added",
    order({}),
    order({ note: z.string().optional() }),
    /\$\.note: the new schema allows a value here, and the old/,
  ],
  [
    "a property becomes optional",
    order({ n: z.int() }),
    order({ n: z.int().optional() }),
    /\$\.n: the old schema requires this property/,
  ],
  [
    "an enum gets a value",
    order({ s: z.enum(["a"]) }),
    order({ s: z.enum(["a", "b"]) }),
    /\$\.s: the new schema allows "b"/,
  ],
  [
    "an item becomes nullable",
    order({ l: z.array(z.string()) }),
    order({ l: z.array(z.string().nullable()) }),
    /\$\.l\[\*\]: the new schema allows null/,
  ],
  ["a limit is raised", { maxLength: 3 }, { maxLength: 4 }, /\$: the old schema has maxLength 3/],
  [
    "an integer limit is lowered",
    { type: "integer", exclusiveMinimum: 0 },
    { type: "integer", minimum: 0 },
    /exclusiveMinimum 0/,
  ],
  [
    "a union gets a branch",
    z.toJSONSchema(event("a", "b")),
    z.toJSONSchema(event("c", "b", "a")),
    /fit no branch of oneOf/,
  ],
  [
    "a recursive type is widened",
    tree({ type: "integer" }),
    tree({ type: "number" }),
    /\$\.value: the new schema allows fractional numbers/,
  ],
  ["a pattern is removed", { pattern: "^a" }, {}, /\$: not proven: the old schema has pattern/],
  [
    "a tuple changes its draft",
    { $schema: DRAFT_7, items: [{ const: 1 }], additionalItems: false },
    { prefixItems: [{ type: "number" }] },
    /\$\[0\]/,
  ],
];

for (const [what, old, next, problem] of WIDENINGS) {
  test(`${what}: backward compatible only`, async () => {
    assert.equal(await problems(old, next), "");
    assert.match(await problems(old, next, "forward"), problem);
    assert.equal(await problems(old, next, "full"), await problems(old, next, "forward"));
    assert.equal(await problems(next, old, "none"), "");
  });
}

test("annotations and the order of keywords change nothing, even beside keywords that the check does not know", async () => {
  const old = { required: ["a", "b"], properties: { a: { nullable: true, not: { const: 1 } } } };
  const next = {
    properties: { a: { title: "A", "x-owner": "me", not: { const: 1 }, nullable: true } },
    required: ["b", "a"],
  };
  assert.equal(await problems(old, next, "full"), "");
});

test("a new property of an open object is reported with the remedy", async () => {
  assert.match(
    await problems({ type: "object" }, { type: "object", properties: { a: { type: "string" } } }),
    /\$\.a: .*additionalProperties: false/,
  );
});

test("keywords about which validators disagree prove nothing", async () => {
  assert.match(
    await problems({ type: "string", nullable: true }, { type: "string" }),
    /not proven: the old schema has the unknown keyword nullable/,
  );
  const sibling = { $schema: DRAFT_7, $ref: "#/definitions/any", type: "string", definitions: { any: {} } };
  assert.match(await problems(sibling, { type: "string" }), /not proven: .*beside \$ref/);
});

test("overlapping branches of oneOf, and properties that only a pattern allows, are not overlooked", async () => {
  assert.match(
    await problems({ type: "integer" }, { oneOf: [{ type: "number" }, { minimum: 0 }] }),
    /several branches of oneOf/,
  );
  assert.match(
    await problems({ patternProperties: { a: {} }, additionalProperties: false }, { additionalProperties: false }),
    /\$\.\*/,
  );
});

test("the check gives up on cycles and on unions that multiply", async () => {
  assert.match(await problems({ type: "string" }, { allOf: [{ $ref: "#" }] }), /not proven: .*cycle/);
  const unions = { allOf: Array.from({ length: 40 }, (_, n) => ({ anyOf: [{ minimum: n }, { maximum: n }] })) };
  assert.match(await problems(unions, { type: "number" }), /too many combinations/);
});

test("a schema that cannot be checked is refused", async () => {
  for (const [schema, message] of [
    [{ $ref: "other.json" }, /copy that schema to \$defs/],
    [{ $ref: "#/$defs/constructor", $defs: {} }, /does not exist/],
    [{ properties: { a: { type: "text" } } }, /#\/properties\/a\/type/],
    [{ $schema: "http://json-schema.org/draft-04/schema#" }, /use draft 6/],
    [{ items: { $id: "inner", items: { $ref: "#" } } }, /inner \$id/],
  ] as const)
    await assert.rejects(problems({}, schema, "none"), { reason: "INVALID_SCHEMA", message });
});

const LEAVES = [null, true, false, -1, 0, 0.5, 1, 2, "", "a", "ab", "😀"];
const containersOf = (values: unknown[]): unknown[] =>
  values.flatMap((value) => [[value], [0, value], { a: value }, { b: value }, { c: value }, { a: 0, b: value }]);
const VALUES = [...LEAVES, ...containersOf([...LEAVES, [], {}, ...containersOf([0, "a"])]), [], {}];

/** Few names and values, so that two schemas often say something about the same ones. */
function keywords(inner: fc.Arbitrary<unknown> | undefined): fc.Arbitrary<object> {
  const one = (names: string, value: fc.Arbitrary<unknown>) => fc.tuple(fc.constantFrom(...names.split(" ")), value);
  const name = fc.constantFrom("a", "b");
  const type = fc.constantFrom("null", "boolean", "integer", "number", "string", "array", "object");
  const flat = [
    one("type", fc.uniqueArray(type, { minLength: 1, maxLength: 2 })),
    one("const", fc.constantFrom(...LEAVES, [0], { a: 0 })),
    one("enum", fc.uniqueArray(fc.constantFrom(...LEAVES, {}), { minLength: 1, maxLength: 3 })),
    one("minimum maximum exclusiveMinimum exclusiveMaximum", fc.constantFrom(0, 0.5, 1)),
    one("minLength maxLength minItems maxItems minProperties maxProperties", fc.nat(2)),
    one("required", fc.uniqueArray(name)),
    fc.constantFrom<[string, unknown]>(["pattern", "^a"], ["multipleOf", 2], ["uniqueItems", true]),
  ];
  const part = inner && fc.oneof({ arbitrary: inner, weight: 6 }, { arbitrary: fc.constant({ $ref: "#" }), weight: 1 });
  const nested = inner &&
    part && [
      one("properties patternProperties", fc.dictionary(name, part)),
      one("properties", fc.dictionary(name, part)),
      one("items additionalProperties", part),
      one("prefixItems", fc.array(part, { minLength: 1, maxLength: 2 })),
      one("anyOf oneOf allOf", fc.array(inner, { minLength: 1, maxLength: 3 })),
      one("not if then else propertyNames unevaluatedProperties", inner),
    ];
  return fc
    .array(fc.oneof(...flat, ...(nested ?? []), ...(nested ?? [])), { minLength: 1, maxLength: 3 })
    .map(Object.fromEntries);
}

const schemas = (depth: number): fc.Arbitrary<unknown> =>
  fc.oneof(
    { arbitrary: keywords(depth === 0 ? undefined : schemas(depth - 1)), weight: 8 },
    { arbitrary: fc.boolean(), weight: 1 },
  );

/**
 * Returns the schemas that lack one keyword, at any depth. They differ so little that a proof must get the details
 * right.
 */
function neighbours(schema: unknown): unknown[] {
  if (typeof schema !== "object" || schema === null) return [];
  if (Array.isArray(schema))
    return schema.flatMap((item, at) =>
      neighbours(item).map((changed) => schema.map((each, n) => (n === at ? changed : each))),
    );
  return Object.entries(schema).flatMap(([name, value]) => [
    Object.fromEntries(Object.entries(schema).filter(([other]) => other !== name)),
    ...(name === "enum" ? [] : neighbours(value).map((changed) => ({ ...schema, [name]: changed }))),
  ]);
}

/** Returns every schema that has each keyword with one of its values, or lacks it. */
const combinations = (choices: Record<string, unknown[]>): object[] =>
  Object.entries(choices).reduce<object[]>(
    (all, [name, values]) => all.flatMap((one) => [one, ...values.map((value) => ({ ...one, [name]: value }))]),
    [{}],
  );

const PARTS = [false, { type: "integer" }];
const BRANCHES = [
  { type: "integer" },
  { type: "number" },
  { type: "object", required: ["a"] },
  { type: "object", properties: { a: false } },
];
/** Keywords that change each other's meaning, which random schemas seldom combine. */
const INTERACTIONS = [
  combinations({
    properties: PARTS.map((a) => ({ a })),
    patternProperties: PARTS.map((a) => ({ a })),
    additionalProperties: PARTS,
  }),
  combinations({ prefixItems: [[{ type: "integer" }], [true, { type: "string" }]], items: PARTS, maxItems: [1] }),
  combinations({ type: ["integer"], minimum: [0.5, 1], exclusiveMinimum: [0, 1], exclusiveMaximum: [2] }),
  [
    ...BRANCHES,
    ...BRANCHES.flatMap((one, at) =>
      BRANCHES.slice(at + 1).flatMap((other) => [{ anyOf: [one, other] }, { oneOf: [one, other] }]),
    ),
  ],
];

test("whenever the check proves compatibility, Ajv finds no value that contradicts it", async () => {
  const ajv = new Ajv2020({ strict: false, validateSchema: false, meta: false, code: { optimize: false } });
  const rounds = Number(process.env["TEST_FUZZ_SEEDS"] ?? 0) + 1;
  let proofs = 0;
  for (let seed = 1; seed <= rounds; seed++) {
    const groups = [
      ...(seed === 1 ? INTERACTIONS : []),
      await fc.sample(schemas(1), { seed, numRuns: 40 }),
      ...(await fc.sample(schemas(2), { seed, numRuns: 10 })).map((one) => [one, ...neighbours(one).slice(0, 12)]),
    ];
    for (const group of groups) {
      const compiled = group.map((schema) => {
        const validate = ajv.compile(schema as object);
        return { text: JSON.stringify(schema), accepts: VALUES.map((value) => validate(value)) };
      });
      for (const writer of compiled) {
        for (const reader of compiled) {
          if (writer === reader || jsonSchemaFindings(writer.text, reader.text, { writer: "", reader: "" }).length > 0)
            continue;
          proofs += 1;
          const lost = VALUES.filter((_, at) => writer.accepts[at] && !reader.accepts[at]);
          assert.deepEqual(lost, [], `${reader.text} does not read ${writer.text}`);
        }
      }
    }
  }
  assert.ok(proofs > 300, `only ${proofs} pairs were proven`);
});

test("a validator in place of its JSON Schema is refused, because its internals would compare as compatible", async () => {
  for (const definition of [z.object({ a: z.int() }), v.object({ a: v.number() })]) {
    const source = { format: "json-schema", definition } as const;
    await assert.rejects(checkCompatibility(source, source, "backward"), /a validator is not a JSON Schema/);
    await assert.rejects(
      checkCompatibility(definition as never, source, "backward"),
      /a validator is not a JSON Schema/,
    );
  }
});
