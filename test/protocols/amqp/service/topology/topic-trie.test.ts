import assert from "node:assert/strict";
import { test } from "node:test";
import { TopicTrie } from "../../../../../src/protocols/amqp/service/topology/topic-trie.ts";
import * as fc from "../../../../support/fast-check.ts";

const wordsOf = (text: string): string[] => (text === "" ? [] : text.split("."));

function matches([first, ...rest]: readonly string[], key: readonly string[]): boolean {
  if (first === undefined) return key.length === 0;
  if (first === "#") return matches(rest, key) || (key.length > 0 && matches([first, ...rest], key.slice(1)));
  return key.length > 0 && (first === "*" || first === key[0]) && matches(rest, key.slice(1));
}

function found<Value>(trie: TopicTrie<Value>, key: string): Value[] {
  const values: Value[] = [];
  trie.match(key, values);
  return values;
}

test("the trie finds the patterns that a naive matcher finds, each once, and is empty after their deletion", async () => {
  const text = fc.array(fc.constantFrom("a", "b", "", "*", "#"), { maxLength: 5 }).map((words) => words.join("."));
  const claim = fc.property(
    fc.array(fc.tuple(text, fc.boolean()), { maxLength: 20 }),
    fc.array(text, { minLength: 3 }),
    (patterns, keys) => {
      const trie = new TopicTrie<number>();
      for (const [id, [pattern]] of patterns.entries()) trie.add(pattern, id);
      for (const [id, [pattern, isKept]] of patterns.entries()) if (!isKept) trie.delete(pattern, id);
      for (const key of keys) {
        const expected = patterns.flatMap(([pattern, isKept], id) =>
          isKept && matches(wordsOf(pattern), wordsOf(key)) ? [id] : [],
        );
        assert.deepEqual(found(trie, key).sort(), expected.sort());
      }
      for (const [id, [pattern]] of patterns.entries()) trie.delete(pattern, id);
      assert.ok(trie.isEmpty);
    },
  );
  await fc.assert(claim, { seed: 53, numRuns: 200 });
});

test("a search ends for a pattern that would make a backtracking one run for years", () => {
  const trie = new TopicTrie<string>();
  trie.add(`${"#.a.".repeat(60)}b`, "mixed");
  trie.add(`${"#.".repeat(120)}b`, "hashes");
  assert.deepEqual(found(trie, `${"a.".repeat(120)}c`), []);
  assert.deepEqual(found(trie, `${"a.".repeat(120)}b`).sort(), ["hashes", "mixed"]);
});
