import assert from "node:assert/strict";
import { test } from "node:test";
import { firstLostOffset, outlineOf } from "../../../src/core/rollback/log-outline.ts";

type OutlinedLog = Parameters<typeof outlineOf>[0];

/** Each entry is a term and a letter for its leader, and has one record. The first `dropped` entries are gone. */
function logOf(text: string, dropped = 0): OutlinedLog {
  const frames = text.split(" ").map((word, at) => ({
    index: at + 1,
    term: Number(word[0]),
    baseOffset: at,
    acceptedTimeMs: word.charCodeAt(1),
    batch: { crc32: 0 },
  }));
  const kept = frames.slice(dropped);
  return {
    logStart: { index: dropped, term: frames[dropped - 1]?.term ?? 0 },
    lastIndex: frames.length,
    startOffset: dropped,
    endOffset: frames.length,
    termRuns: kept.flatMap(({ term, index }, at) => (kept[at - 1]?.term === term ? [] : [{ term, first: index }])),
    termAt: (index: number) => (index < dropped ? undefined : frames[index - 1]?.term),
    read: async (index: number) => kept.filter((frame) => frame.index === index),
  } as unknown as OutlinedLog;
}

const CASES: readonly (readonly [string, OutlinedLog, OutlinedLog, number | undefined])[] = [
  ["nothing, if the log was only continued", logOf("1a 1a"), logOf("1a 1a 2b"), 2],
  ["the rest of a term that another one has cut short", logOf("1a 1a 1a"), logOf("1a 2b 2b 2b"), 1],
  ["a term that another leader has used again", logOf("1a 2a 2a"), logOf("1a 2b 2b 2b"), 1],
  ["the entries after the end of the log", logOf("1a 2a"), logOf("1a"), 1],
  ["unknown, if the reused term began before the log's start", logOf("1a 2a 2a"), logOf("1a 2b 2b 2b", 2), undefined],
  ["unknown, if it began before the start of the lost log", logOf("1a 2a 2a", 2), logOf("1a 2b 2b 2b"), undefined],
  ["unknown, if the log has dropped all of the other's entries", logOf("1a 1a"), logOf("1a 1a 2b 2b", 3), undefined],
  ["nothing, if the log still has the last entry", logOf("1a 1a 1a"), logOf("1a 1a 1a 2b", 2), 3],
];

for (const [what, lost, present, expected] of CASES)
  test(`the loss is ${what}`, async () =>
    assert.equal(await firstLostOffset(await outlineOf(lost), present), expected));
