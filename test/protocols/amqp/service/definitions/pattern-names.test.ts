import assert from "node:assert/strict";
import { test } from "node:test";
import { keepsIntent, patternNames } from "../../../../../src/protocols/amqp/service/definitions/pattern-names.ts";
import * as fc from "../../../../support/fast-check.ts";

test("literals, prefixes and alternatives become names, and all else is narrowed", () => {
  const cases: readonly (readonly [pattern: string, names: string, isExact: boolean])[] = [
    ["", "", true],
    ["^$", "", true],
    [".*", "*", true],
    ["^.*$", "*", true],
    ["^a$|", "*", true],
    ["^orders$", "orders", true],
    ["^orders", "orders*", true],
    ["^(amq\\.gen.*|amq\\.default|(?:a|b)-in)$", "amq.gen* amq.default a-in b-in", true],
    ["orders", "orders*", false],
    ["^a|b$", "a* b", false],
    ["^orders.eu$", "orders.eu", false],
    ["^(a|b[0-9])$", "a", false],
    [".+", "*", true],
    ["^orders(\\..*)?$", "orders orders.*", true],
    ["^jobs?[._-]a$", "job.a job_a job-a jobs.a jobs_a jobs-a", true],
    ["^(a.+|a)$", "a* a", true],
    ["^[[:alpha:]|]|a$", "", false],
    ["^a.+b", "", false],
    ["^café?$", "", false],
    ["^caf(é)?$", "caf café", true],
    ["^a?+a$", "", false],
    ["^ab*", "", false],
    ["^a\\*$", "", false],
    ["^(?!secret).*", "", false],
    ["(?x)|^a b", "", false],
    ["a)|b", "", false],
    ["(a|b)".repeat(40), "", false],
  ];
  for (const [pattern, names, isExact] of cases)
    assert.deepEqual(patternNames(pattern), { names: names.split(" ").filter(Boolean), isExact }, pattern);
});

test("a prefix that needs a further character excepts the prefix itself", () => {
  assert.deepEqual(patternNames("^orders.+"), { names: ["orders*"], except: ["orders"], isExact: true });
  assert.deepEqual(patternNames("^core(\\..+)?$"), { names: ["core", "core.*"], except: ["core."], isExact: true });
});

test("the names never match more than the expression, and the same if they are called exact", async () => {
  const tokens = fc.constantFrom(
    "a",
    "b",
    "^",
    "$",
    ".*",
    ".+",
    ".",
    "\\.",
    "|",
    "(",
    ")",
    "(?:",
    "*",
    "?",
    "+",
    "[ab]",
    "[^|]",
    "{0}",
    "\\b",
  );
  const texts = [""];
  for (const text of texts) if (text.length < 3) texts.push(`${text}a`, `${text}b`, `${text}.`);
  const holds = (parts: string[]): void => {
    const pattern = parts.join("");
    const expression = compile(pattern);
    fc.pre(expression instanceof RegExp);
    const { names, except, isExact } = patternNames(pattern);
    for (const text of texts.slice(1)) {
      const isNamed =
        !except?.includes(text) &&
        names.some((name) => (name.endsWith("*") ? text.startsWith(name.slice(0, -1)) : text === name));
      if (isNamed || isExact) assert.equal(isNamed, expression.test(text), `${pattern} on ${text}`);
    }
  };
  await fc.assert(fc.property(fc.array(tokens, { minLength: 1, maxLength: 7 }), holds), { numRuns: 1_500, seed: 1 });
});

function compile(pattern: string): RegExp | undefined {
  try {
    return new RegExp(pattern);
  } catch {
    return undefined;
  }
}

test("a name or prefix keeps its intent without an anchor or an escape, and a suffix or a lost alternative does not", () => {
  const kept = ["orders", "orders.*", "^amq.gen.*|^jobs$", "(a|b)\\..+", "^a.b$"];
  const lost = ["\\.dlq$", ".*orders.*", "^.*-x", "^a|^b\\d", "^orders-*", "^(?!amq)"];
  assert.deepEqual([...kept, ...lost].filter(keepsIntent), kept);
});
