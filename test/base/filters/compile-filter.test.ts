import assert from "node:assert/strict";
import { test } from "node:test";
import { compileFilter } from "../../../src/base/filters/compile-filter.ts";
import { MIB } from "../../../src/base/limits.ts";
import type { HeaderContent } from "../../../src/wire/codecs/records-codec.ts";
import * as fc from "../../support/fast-check.ts";
import { encoded, matches, matchesBody } from "./records.ts";

/** A condition as text, and as a function that returns undefined for unknown. */
interface Case {
  readonly text: string;
  readonly truth: (headers: ReadonlyMap<string, string>) => boolean | undefined;
}
type Literal = string | number;

const NAMES = ["a", "b", "x-y"];
const TEXTS = ["", "1", "1.0", "-2", "10", "1e1", " 1", "0x1", "ab", "aéb", "it's", "b"];
const quoted = (literal: Literal): string =>
  typeof literal === "number" ? String(literal) : `'${literal.replaceAll("'", "''")}'`;
const not = (truth: boolean | undefined): boolean | undefined => (truth === undefined ? undefined : !truth);
const all = (truths: (boolean | undefined)[]): boolean | undefined =>
  truths.includes(false) ? false : truths.includes(undefined) ? undefined : true;
const any = (truths: (boolean | undefined)[]): boolean | undefined => not(all(truths.map(not)));
const likeOf = (pattern: string): RegExp => new RegExp(`^${pattern.replace(/%+/g, ".*").replaceAll("_", ".")}$`, "su");

function compare(header: string | undefined, operator: string, literal: Literal): boolean | undefined {
  if (header === undefined || (typeof literal === "number" && !/^-?[\d.e]+$/.test(header))) return undefined;
  const order =
    typeof literal === "number" ? Number(header) - literal : Buffer.compare(Buffer.from(header), Buffer.from(literal));
  return operator.includes(order < 0 ? "<" : order > 0 ? ">" : "=");
}

const literal = fc.constantFrom<Literal>(...TEXTS, 1, -2, 10, 0.5);
const like = fc.string({ unit: fc.constantFrom("a", "b", "é", "1", "%", "_"), maxLength: 4 });
const predicate = fc
  .tuple(
    fc.constantFrom(...NAMES),
    fc.constantFrom("=", "<>", "<", "<=", ">", ">=", "in", "BETWEEN", "LIKE", "IS"),
    literal,
    literal,
    like,
    fc.boolean(),
  )
  .map(([name, operator, one, other, pattern, isNegated]): Case => {
    const word = isNegated ? "NOT " : "";
    const of = (
      text: string,
      truth: (header: string | undefined) => boolean | undefined,
      negates = isNegated,
    ): Case => ({
      text: `${name.includes("-") ? `"${name}"` : name} ${text}`,
      truth: (headers) => (negates ? not(truth(headers.get(name))) : truth(headers.get(name))),
    });
    if (operator === "IS") return of(`IS ${word}NULL`, (header) => header === undefined);
    if (operator === "LIKE")
      return of(`${word}LIKE '${pattern}'`, (header) =>
        header === undefined ? undefined : likeOf(pattern).test(header),
      );
    if (operator === "in")
      return of(`${word}in (${quoted(one)}, ${quoted(other)})`, (header) =>
        any([compare(header, "=", one), compare(header, "=", other)]),
      );
    if (operator !== "BETWEEN")
      return of(`${operator} ${quoted(one)}`, (header) => compare(header, operator, one), false);
    return of(`${word}BETWEEN ${quoted(one)} AND ${quoted(other)}`, (header) =>
      all([compare(header, ">=", one), compare(header, "<=", other)]),
    );
  });
const joined = (part: fc.Arbitrary<Case>, word: string, truth: typeof all): fc.Arbitrary<Case> =>
  fc.array(part, { minLength: 1, maxLength: 2 }).map((parts) => ({
    text: parts.map(({ text }) => text).join(` ${word} `),
    truth: (headers) => truth(parts.map((each) => each.truth(headers))),
  }));
/** Has no parentheses around AND, so that precedence is tested too. */
const conditionOf = (factor: fc.Arbitrary<Case>): fc.Arbitrary<Case> => joined(joined(factor, "AND", all), "OR", any);
const negated = conditionOf(predicate).map(
  ({ text, truth }): Case => ({ text: `NOT (${text})`, truth: (headers) => not(truth(headers)) }),
);

test("a condition has the result of a naive evaluation with three truth values, in which the last header of a name counts", async () => {
  const header = fc.record({
    key: fc.constantFrom(...NAMES, "ab"),
    value: fc.constantFrom(...TEXTS),
    isNull: fc.boolean(),
  });
  const records = fc.array(fc.array(header, { maxLength: 5 }), { minLength: 8, maxLength: 8 });
  const property = fc.property(conditionOf(fc.oneof(predicate, negated)), records, ({ text, truth }, lists) => {
    const matcher = compileFilter({ where: text });
    for (const headers of lists) {
      const values = new Map<string, string>();
      for (const { key, value, isNull } of headers) {
        if (isNull && value === "") values.delete(key);
        else values.set(key, value);
      }
      assert.equal(
        matchesBody(matcher, encoded("k", headers)),
        truth(values) === true,
        `${text} on ${JSON.stringify(headers)}`,
      );
    }
  });
  await fc.assert(property, { numRuns: 300 });
});

test("a pattern of LIKE with more than 32 states matches like a regular expression", async () => {
  const character = fc.constantFrom("a", "b", "é", "😀");
  const property = fc.property(fc.array(fc.tuple(character, fc.nat(59)), { minLength: 25, maxLength: 70 }), (parts) => {
    const value = parts.map(([each]) => each).join("");
    const pattern = parts.map(([each, kind]) => (kind < 2 ? "%" : kind < 9 ? "_" : kind === 9 ? "b" : each)).join("");
    assert.equal(matches({ where: `h LIKE '${pattern}'` }, "k", [{ key: "h", value }]), likeOf(pattern).test(value));
  });
  await fc.assert(property);
});

test("bytes, truth values, escapes and long numbers", () => {
  const cases: [string, HeaderContent["value"], boolean][] = [
    ["h = X'00fF'", Buffer.of(0, 255), true],
    ["h LIKE '%'", Buffer.of(0x80, 255), true],
    ["h = TRUE", "true", true],
    ["h != true", "false", true],
    ["h <> TRUE", "yes", false],
    ["h LIKE '1!%' ESCAPE '!'", "1%", true],
    ["h LIKE '1!%' ESCAPE '!'", "10", false],
    ["h = 9007199254740991", "9007199254740991", true],
    ["h > 0", "1".repeat(65), false],
  ];
  for (const [where, value, expected] of cases)
    assert.equal(matches({ where }, "k", [{ key: "h", value }]), expected, where);
});

test("a record must match both parts, whatever its value and its unknown fields are", () => {
  const matcher = compileFilter({ key: "a", where: "h = 1" });
  const h = [{ key: "h", value: "1" }];
  assert.deepEqual(
    [encoded("a", h), encoded("a"), encoded("b", h)].map((body) => matchesBody(matcher, body)),
    [true, false, false],
  );
  // A fixed32, and a group with a field that looks like the key `a`.
  const record = Buffer.concat([encoded("b", h).subarray(2), Buffer.of(0x2d, 1, 2, 3, 4, 0x33, 0x0a, 1, 0x61, 0x34)]);
  assert.equal(matcher.matches(record, 0, record.length), false);
  assert.equal(matcher.matches(record, 0, 2), true, "a malformed record is left for its reader to report");
});

test("the largest filters stay within the stated steps for a key and a header of 1 MiB, and the value costs nothing", () => {
  const likes = Array.from({ length: 15 }, (_, at) => `h LIKE '%${"a".repeat(31)}${at % 10}%'`);
  const where = [
    ...likes,
    ...Array.from({ length: 16 }, (_, at) => `h${at} IN (${Array(16).fill("'abcdefgh'")})`),
  ].join(" OR ");
  const cases = [
    [{ key: `#.${"a.".repeat(28)}b` }, encoded("a.".repeat(MIB / 2))],
    [{ where }, encoded("k", [{ key: "h", value: "a".repeat(MIB) }])],
  ] as const;
  for (const [filter, body] of cases) {
    const matcher = compileFilter(filter);
    assert.equal(matchesBody(matcher, encoded("k", [], "v".repeat(MIB))), false);
    assert.ok(matcher.steps < 10_000, `${matcher.steps} steps`);
    assert.equal(matchesBody(matcher, body), false);
    assert.ok(matcher.steps > MIB && matcher.steps < 100 * MIB, `${matcher.steps} steps`);
  }
});

test("an invalid condition is refused with its place, the limit and a remedy", () => {
  const many = (count: number, text: string, word: string): string => Array(count).fill(text).join(word);
  const refusals: [string, RegExp][] = [
    ["region = eu", /^filter.where "region = eu" has an unexpected "eu" at character 10; .*'single quotes'/],
    ["content-type = 'a'", /"-" at character 8; .*"double quotes"/],
    ["a = 1 && b = 2", /character 7; write AND, OR and NOT/],
    ["a = 'b", /never closed at character 5/],
    ["(a = 1", /incomplete at its end; .*closing parenthesis/],
    ["a = 1 b = 2", /character 7; write AND, OR or the end/],
    [" ", /incomplete at its end; write the name of a header/],
    ["a = NULL", /write IS NULL/],
    ["a < TRUE", /compare it with = or <>/],
    ["a = X'0'", /two hexadecimal digits/],
    ["a = 9007199254740993", /single quotes to compare it as text/],
    ["a LIKE 'x!' ESCAPE '!'", /escapes nothing/],
    ["a LIKE 'x' ESCAPE ''", /not one character/],
    [`${"(".repeat(2_000)}a = 1`, /limit of 16 levels .* at character 18/],
    [many(33, "a = 1", " OR "), /limit of 32 comparisons .* by IN/],
    [`a IN (${many(257, "1", ",")})`, /limit of 256 values/],
    [many(17, "a LIKE 'b'", " OR "), /limit of 16 patterns/],
    [`a LIKE '${"_".repeat(513)}'`, /limit of 512 bytes/],
    [`a = '${"b".repeat(4_091)}'`, /is 4097 bytes, and the limit is 4096/],
  ];
  for (const [where, message] of refusals)
    assert.throws(() => compileFilter({ where }), { reason: "INVALID_FIELD", message });
});
