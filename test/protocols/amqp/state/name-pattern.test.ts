import assert from "node:assert/strict";
import { test } from "node:test";
import { namePattern, patternProblem } from "../../../../src/protocols/amqp/state/name-pattern.ts";

test("a pattern that begins with an exclusion matches the names that a backtracking engine matches", () => {
  const names = ["", "amq.gen-1", "amqp", "my.amq.x", "celeryev.1", "orders.dead", "amq.dead"];
  for (const pattern of ["^(?!amq\\.)", "^(?!amq\\.|celeryev).*", "^(?!amq).*\\.dead$", "^(?!.*dead$).+", "dead"]) {
    assert.equal(patternProblem(pattern), undefined);
    const expected = names.filter((name) => new RegExp(pattern).test(name));
    assert.deepEqual(names.filter(namePattern(pattern).matches), expected, pattern);
  }
});

test("a lookahead that does not apply to the whole pattern is refused", () => {
  for (const pattern of ["^(?!a)b|c", "^(?!a)?b", "^(?!a)(?!b)", "(?!a)b"])
    assert.match(patternProblem(pattern) ?? "", /only lookahead/, pattern);
});

test("a pattern of plain text matches the same names as in RE2", () => {
  const names = ["", "a", "a.", "a.b", "axb", "xa.b", "a.bx", "a.b\n", "\na.b", "A.B", "ä"];
  for (const start of ["", "^"])
    for (const text of ["", "a", "a\\.", "a\\.b", "a.b"])
      for (const end of ["", "$", ".*", ".*$", "*"].filter((each) => each !== "*" || text !== "")) {
        const pattern = start + text + end;
        const [plain, grouped] = [namePattern(pattern), namePattern(`(?:${pattern})`)];
        assert.deepEqual(names.filter(plain.matches), names.filter(grouped.matches), pattern);
      }
});
