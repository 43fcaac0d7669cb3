import assert from "node:assert/strict";
import { test } from "node:test";
import { logIndex, offset, term } from "../../../../src/base/ids.ts";
import type { Frame } from "../../../../src/base/records/frame.ts";
import { frameBytes } from "../../../../src/base/records/frame-codec.ts";
import type { Doubt } from "../../../../src/core/consensus/types.ts";
import { type JournalTail, type Replay, replayOf } from "../../../../src/core/storage/journal/replay.ts";
import { LogState } from "../../../../src/core/storage/segments/log-state.ts";
import { frames } from "../../../support/frames.ts";
import { contractSettings } from "../log-contract.ts";

/** Returns a log that begins after entry `start` and has these entries in its segments. */
function logWith(held: readonly Frame[], start = 0): LogState {
  const logStart = { index: logIndex(start), term: term(start === 0 ? 0 : 1) };
  const log = new LogState({ logStart, startOffset: offset(start), segments: [], termRuns: [] });
  for (const entry of held)
    log.append(entry, frameBytes(entry), contractSettings, { earliestMs: 0, latestMs: 0, isCertain: false });
  return log;
}

type Part = readonly [group: number, frames: readonly Frame[]];

const tailOf = (parts: readonly Part[], lost: JournalTail["lost"] = []): JournalTail => ({
  parts: parts.map(([group, held]) => ({ group, frames: held })),
  lost,
});

const torn = (group: number, through?: number): JournalTail["lost"] => [
  { kind: "torn", group, through: through === undefined ? undefined : logIndex(through) },
];

const damagedFrom = (from: number): Doubt => ({ kind: "damaged", from: logIndex(from) });

function replayed(
  log: LogState,
  parts: readonly Part[],
  { lost, voidThrough = 0 }: { lost?: JournalTail["lost"]; voidThrough?: number } = {},
): Replay {
  return replayOf(log, tailOf(parts, lost), voidThrough);
}

test("entries that are in the segments are skipped, and later ones are taken over in order", () => {
  const log = logWith(frames(1, 4));
  const parts: Part[] = [
    [1, frames(2, 3)],
    [2, frames(4, 5)],
    [4, [...frames(6, 6), ...frames(7, 8, { term: 3 })]],
  ];
  assert.deepEqual(replayed(log, parts), { frames: [...frames(5, 6), ...frames(7, 8, { term: 3 })], doubt: undefined });
  assert.deepEqual(replayed(log, []), { frames: [], doubt: undefined });
  assert.deepEqual(replayed(logWith([]), [[1, frames(1, 2)]]), { frames: frames(1, 2), doubt: undefined });
});

test("entries that the log has dropped since are skipped", () => {
  const log = logWith(frames(6, 7), 5);
  assert.deepEqual(replayed(log, [[1, frames(3, 6)]]), { frames: [], doubt: undefined });
  assert.deepEqual(replayed(log, [[1, frames(4, 9)]]).frames, frames(8, 9));
});

test("a gap is damage from the first missing entry on, and no later entry is taken over", () => {
  const log = logWith(frames(1, 3));
  assert.deepEqual(replayed(log, [[1, frames(5, 6)]]), { frames: [], doubt: damagedFrom(4) });
  // The missing entry may have had no records.
  assert.deepEqual(replayed(log, [[1, frames(5, 6, { baseOffset: 3 })]]), { frames: [], doubt: damagedFrom(4) });
  const parts: Part[] = [
    [1, frames(4, 5)],
    [2, frames(7, 7)],
    [3, frames(6, 6)],
  ];
  assert.deepEqual(replayed(log, parts), { frames: frames(4, 5), doubt: damagedFrom(6) });
});

test("an entry with a lower term than the one before it is damage", () => {
  const log = logWith(frames(1, 3, { term: 5 }));
  assert.deepEqual(replayed(log, [[1, frames(4, 4, { term: 4 })]]), { frames: [], doubt: damagedFrom(4) });
  assert.deepEqual(replayed(log, [[1, [...frames(4, 4, { term: 6 }), ...frames(5, 5, { term: 5 })]]]), {
    frames: frames(4, 4, { term: 6 }),
    doubt: damagedFrom(5),
  });
});

test("an entry that does not begin at the end offset of the one before it is damage", () => {
  const log = logWith(frames(1, 3));
  for (const baseOffset of [2, 4])
    assert.deepEqual(replayed(log, [[1, frames(4, 4, { baseOffset })]]), { frames: [], doubt: damagedFrom(4) });
  const parts: Part[] = [[1, [...frames(4, 4), ...frames(5, 5, { baseOffset: 5 })]]];
  assert.deepEqual(replayed(log, parts), { frames: frames(4, 4), doubt: damagedFrom(5) });
});

test("an entry with another term than in the segments is damage, because the log has had one history since the last cut", () => {
  const log = logWith([...frames(1, 2), ...frames(3, 4, { term: 2 })]);
  assert.deepEqual(replayed(log, [[1, frames(3, 5)]]), { frames: [], doubt: damagedFrom(3) });
  assert.deepEqual(replayed(log, [[1, frames(2, 2, { term: 2 })]]), { frames: [], doubt: damagedFrom(2) });
  assert.deepEqual(replayed(log, [[1, frames(3, 5, { term: 2 })]]), {
    frames: frames(5, 5, { term: 2 }),
    doubt: undefined,
  });
});

test("entries in void groups are neither taken over nor missed", () => {
  const log = logWith(frames(1, 3));
  const parts: Part[] = [
    [7, frames(1, 9, { term: 9 })],
    [8, frames(4, 5, { term: 9 })],
    [9, frames(4, 4, { term: 2 })],
  ];
  assert.deepEqual(replayed(log, parts, { voidThrough: 8 }), { frames: frames(4, 4, { term: 2 }), doubt: undefined });
  assert.deepEqual(replayed(log, parts, { voidThrough: 9 }), { frames: [], doubt: undefined });
  assert.deepEqual(replayed(log, parts, { voidThrough: 7 }).frames, frames(4, 5, { term: 9 }));
});

test("a lost group with a whole table leaves a doubt only if the log ends before the group does", () => {
  const log = logWith(frames(1, 3));
  assert.deepEqual(replayed(log, [[1, frames(4, 5)]], { lost: torn(2, 6) }), {
    frames: frames(4, 5),
    doubt: { kind: "torn", from: 6 },
  });
  assert.deepEqual(replayed(log, [[1, frames(4, 6)]], { lost: torn(2, 6) }), {
    frames: frames(4, 6),
    doubt: undefined,
  });
  assert.deepEqual(
    replayed(log, [], { lost: torn(2, 3) }),
    { frames: [], doubt: undefined },
    "the entry is in the segments",
  );
});

test("a lost group with a damaged table leaves a doubt from the end of the log on", () => {
  const log = logWith(frames(1, 3));
  assert.deepEqual(replayed(log, [[1, frames(4, 5)]], { lost: torn(2) }).doubt, { kind: "torn", from: 6 });
  assert.deepEqual(
    replayed(log, [], { lost: [{ kind: "damaged", group: Number.POSITIVE_INFINITY, through: undefined }] }).doubt,
    damagedFrom(4),
  );
});

test("a lost group that is void leaves no doubt, unless its number is unknown", () => {
  const log = logWith(frames(1, 3));
  assert.equal(replayed(log, [], { lost: torn(2), voidThrough: 2 }).doubt, undefined);
  assert.deepEqual(replayed(log, [], { lost: torn(3), voidThrough: 2 }).doubt, { kind: "torn", from: 4 });
  const lost = [{ kind: "damaged", group: Number.POSITIVE_INFINITY, through: undefined }] as const;
  assert.deepEqual(replayed(log, [], { lost, voidThrough: 1_000 }).doubt, damagedFrom(4));
});

test("damage between the entries counts more than a lost group", () => {
  const log = logWith(frames(1, 3));
  assert.deepEqual(replayed(log, [[1, frames(6, 6)]], { lost: torn(2, 8) }).doubt, damagedFrom(4));
});
