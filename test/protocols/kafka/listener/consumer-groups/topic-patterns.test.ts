import assert from "node:assert/strict";
import { test } from "node:test";
import {
  checkPattern,
  TopicPatterns,
} from "../../../../../src/protocols/kafka/listener/consumer-groups/topic-patterns.ts";
import { finish } from "../../state/groups/consumer/test-group.ts";

const topics = (...names: string[]): { name: string }[] => names.map((name) => ({ name }));

test("a pattern matches whole names, and follows the topics", () => {
  const patterns = new TopicPatterns();
  assert.deepEqual(finish(patterns.match("(?i)a|b.", topics("A", "ab", "b1", "b12"))), ["A", "b1"]);
  assert.deepEqual(finish(patterns.match("(?i)a|b.", topics("ab", "b1", "b2"))), ["b1", "b2"]);
});

test("a pattern that a backtracking matcher would never finish is answered", () => {
  assert.deepEqual(finish(new TopicPatterns().match("(a+)+b", topics("a".repeat(249), "aab"))), ["aab"]);
});

test("patterns are refused if they are invalid, need backtracking, or are too large", () => {
  assert.equal(checkPattern("orders\\..*"), undefined);
  for (const pattern of ["(", "(a)\\1", "(a{1000}){1000}"])
    assert.match(checkPattern(pattern) ?? "", /not valid in RE2's syntax/);
  assert.match(checkPattern("a".repeat(2_049)) ?? "", /the limit is 2048/);
  assert.match(checkPattern("[a-z]{1000}".repeat(5)) ?? "", /the limit is 4096/);
});
