import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32 } from "node:zlib";
import { RetryingFiles } from "../../../../src/core/storage/disk/retrying-files.ts";
import {
  encodeFileHeader,
  JOURNAL_HEADER_BYTES,
  readGroup,
} from "../../../../src/core/storage/journal/journal-codec.ts";
import { type RecoveredJournal, recoverJournal } from "../../../../src/core/storage/journal/recover-journal.ts";
import type { JournalTail } from "../../../../src/core/storage/journal/replay.ts";
import { FaultyFiles } from "../../../support/faulty-files.ts";
import { makerOf } from "../../../support/frames.ts";
import { createImmediateClock } from "../../../support/immediate-clock.ts";
import { JOURNAL_FOLDER, recordOf } from "../../../support/journal-disk.ts";
import { groupBytes, journalPath, partOf, writeJournalFile } from "../../../support/journal-files.ts";

const { frames } = makerOf("mixed");

/** The broker's logs in these tests. */
const LOGS = [1, 2, 3];

const recover = (
  files: FaultyFiles,
  listed: readonly number[],
  { group = 0, logs = LOGS } = {},
): Promise<RecoveredJournal> =>
  recoverJournal({
    files: new RetryingFiles(files, createImmediateClock()),
    folder: JOURNAL_FOLDER,
    listed,
    group,
    replicas: logs.map(recordOf),
    ends: new Map(),
  });

type Loss = JournalTail["lost"][number];

/** Returns the entries of a log, and the worst of its losses. */
function tailOf(recovered: RecoveredJournal, log: number): { parts: JournalTail["parts"]; lost: Loss | undefined } {
  const { parts, lost } = recovered.tailOf(recordOf(log));
  return { parts, lost: lost.find(({ kind }) => kind === "damaged") ?? lost[0] };
}

const lossesIn = (recovered: RecoveredJournal): (Loss | undefined)[] => LOGS.map((log) => tailOf(recovered, log).lost);
const DAMAGED = { kind: "damaged", group: Number.POSITIVE_INFINITY, through: undefined } as const;
const tornIn = (group: number, through?: number): unknown => ({ kind: "torn", group, through });

/** Log 1 has entries 1 to 5, log 2 entries 1 to 3. */
const groups = [
  groupBytes(11, [partOf(1, frames(1, 2)), partOf(2, frames(1, 1))]),
  groupBytes(12, [partOf(1, frames(3, 3))]),
  groupBytes(13, [partOf(2, frames(2, 3)), partOf(1, frames(4, 5))]),
];
const [first, second, third] = groups as [Buffer, Buffer, Buffer];
const tableEnd = (group: Buffer): number => readGroup(group, 0)?.bodyAt ?? assert.fail("a group");

/** A disk with these files, each of which follows the one before it. */
async function diskWith(...files: readonly (readonly Buffer[])[]): Promise<FaultyFiles> {
  const disk = new FaultyFiles();
  for (const [i, each] of files.entries()) await writeJournalFile(disk, { number: i + 1, follows: i }, each);
  return disk;
}

const spoiled = (group: Buffer, at: number): Buffer => {
  const bytes = Buffer.from(group);
  bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
  return bytes;
};

test("a whole journal returns the entries of each log in order, and the logs of each file", async () => {
  const disk = await diskWith([first, second], [third]);
  const recovered = await recover(disk, [1, 2]);
  assert.deepEqual(tailOf(recovered, 1), {
    parts: [
      { group: 11, frames: frames(1, 2) },
      { group: 12, frames: frames(3, 3) },
      { group: 13, frames: frames(4, 5) },
    ],
    lost: undefined,
  });
  assert.deepEqual(
    tailOf(recovered, 2).parts.map((part) => part.group),
    [11, 13],
  );
  assert.deepEqual(tailOf(recovered, 3), { parts: [], lost: undefined });
  assert.equal(recovered.group, 13);
  assert.deepEqual(
    [1, 2].map((file) => [...(recovered.logsOf.get(file) ?? [])].sort()),
    [
      ["1-1", "2-2"],
      ["1-1", "2-2"],
    ],
  );
});

test("an empty list means that nothing is lost, and group numbers continue after the list's", async () => {
  const recovered = await recover(new FaultyFiles(), [], { group: 40 });
  assert.deepEqual([recovered.group, recovered.logsOf.size, lossesIn(recovered)], [40, 0, LOGS.map(() => undefined)]);
});

test("a log that needs its entries no more has none, and the others keep theirs", async () => {
  const recovered = await recover(await diskWith([first, third.subarray(0, 40)]), [1]);
  recovered.release("1-1");
  assert.deepEqual(tailOf(recovered, 1), { parts: [], lost: undefined });
  assert.deepEqual([...(recovered.logsOf.get(1) ?? [])].sort(), ["2-2", "3-3"]);
  assert.equal(tailOf(recovered, 2).parts.length, 1);
  assert.deepEqual(tailOf(recovered, 2).lost, tornIn(12));
});

test("a loss does not concern a log that is created later, so nothing has to be remembered for that log", async () => {
  const disk = await diskWith([first]);
  disk.lose(journalPath(1));
  assert.deepEqual(tailOf(await recover(disk, [1]), 4), { parts: [], lost: undefined });
});

test("a missing file that is listed is damage to all logs, and the entries of the other files are kept", async () => {
  for (const missing of [1, 2]) {
    const disk = await diskWith([first], [second]);
    disk.lose(journalPath(missing));
    const recovered = await recover(disk, [1, 2]);
    assert.deepEqual(
      lossesIn(recovered),
      LOGS.map(() => DAMAGED),
    );
    assert.deepEqual(
      tailOf(recovered, 1).parts.map((part) => part.group),
      missing === 1 ? [12] : [11],
    );
    assert.deepEqual(
      [...(recovered.logsOf.get(missing) ?? [])],
      ["1-1", "2-2", "3-3"],
      "the file stays listed until each log has saved the doubt",
    );
  }
});

test("a file with a damaged header, or with that of another file, is damage to all logs", async () => {
  for (const header of [
    spoiled(encodeFileHeader({ number: 1, follows: 0 }), 9),
    encodeFileHeader({ number: 2, follows: 0 }),
    Buffer.alloc(0),
  ]) {
    const disk = await diskWith([first]);
    disk.damage(journalPath(1), (bytes) => Buffer.concat([header, bytes.subarray(JOURNAL_HEADER_BYTES)]));
    assert.deepEqual(
      lossesIn(await recover(disk, [1])),
      LOGS.map(() => DAMAGED),
    );
  }
});

test("an unreadable file is damage to all logs, and recovery continues", async () => {
  const disk = await diskWith([first], [second]);
  disk.fault = (operation, path) => (operation === "read" && path === journalPath(1) ? { code: "EIO" } : undefined);
  const recovered = await recover(disk, [1, 2]);
  assert.deepEqual(
    lossesIn(recovered),
    LOGS.map(() => DAMAGED),
  );
});

test("a torn last group with a whole table concerns only the logs in the table, through their last entries in it", async () => {
  for (const torn of [
    third.subarray(0, tableEnd(third)),
    third.subarray(0, third.length - 1),
    spoiled(third, third.length - 1),
    spoiled(third, tableEnd(third)),
  ]) {
    const recovered = await recover(await diskWith([first, second, torn]), [1]);
    assert.deepEqual(lossesIn(recovered), [tornIn(13, 5), tornIn(13, 3), undefined]);
    assert.equal(recovered.group, 13, "the number is not used again");
    assert.deepEqual(
      tailOf(recovered, 1).parts.map((part) => part.group),
      [11, 12],
    );
  }
});

test("a torn last group with a damaged table concerns all logs", async () => {
  for (const torn of [
    third.subarray(0, 1),
    third.subarray(0, tableEnd(third) - 1),
    spoiled(third, 0),
    spoiled(third, 33),
    Buffer.alloc(200),
  ]) {
    const recovered = await recover(await diskWith([first, second, torn]), [1]);
    assert.deepEqual(
      lossesIn(recovered),
      LOGS.map(() => tornIn(13)),
    );
    assert.equal(recovered.group, 13);
    assert.deepEqual([...(recovered.logsOf.get(1) ?? [])].sort(), ["1-1", "2-2", "3-3"]);
  }
});

test("the torn group may be the first one of a file, with or without files before it", async () => {
  assert.deepEqual(lossesIn(await recover(await diskWith([first, second], [third.subarray(0, -1)]), [1, 2])), [
    tornIn(13, 5),
    tornIn(13, 3),
    undefined,
  ]);
  const recovered = await recover(await diskWith([third.subarray(0, 20)]), [1], { group: 12 });
  assert.deepEqual(lossesIn(recovered)[2], tornIn(13));
});

test("an empty next file does not prove that the last group of the current file was synced", async () => {
  const disk = await diskWith([first, second.subarray(0, -1)], []);
  assert.deepEqual(lossesIn(await recover(disk, [1, 2])), [tornIn(12, 3), undefined, undefined]);
  assert.deepEqual(lossesIn(await recover(await diskWith([first, second], []), [1, 2])), [
    undefined,
    undefined,
    undefined,
  ]);
});

test("bad bytes before a later group are damage to all logs, and the number of the later group is not used again", async () => {
  for (const bad of [
    spoiled(second, second.length - 1),
    spoiled(second, 3),
    Buffer.concat([second.subarray(0, 9), Buffer.alloc(second.length - 9)]),
  ]) {
    const recovered = await recover(await diskWith([first, bad, third]), [1]);
    assert.deepEqual(
      lossesIn(recovered),
      LOGS.map(() => DAMAGED),
    );
    assert.ok(recovered.group >= 13);
    assert.deepEqual(
      tailOf(recovered, 1).parts.map((part) => part.group),
      [11],
    );
  }
});

test("a missing group between two whole ones is damage to all logs", async () => {
  assert.deepEqual(
    lossesIn(await recover(await diskWith([first, third]), [1])),
    LOGS.map(() => DAMAGED),
  );
});

test("bad bytes in a file whose groups continue in the next file are damage to all logs", async () => {
  const recovered = await recover(await diskWith([first, second.subarray(0, -1)], [third]), [1, 2]);
  assert.deepEqual(
    lossesIn(recovered),
    LOGS.map(() => DAMAGED),
  );
  assert.equal(tailOf(recovered, 2).parts.length, 2, "whole groups are kept");
});

test("each process may leave a torn group, because the groups of a later process prove nothing about it", async () => {
  const disk = new FaultyFiles();
  await writeJournalFile(disk, { number: 1, follows: 0 }, [first, second.subarray(0, -1)]);
  await writeJournalFile(disk, { number: 2, follows: 0 }, [groupBytes(15, [partOf(2, frames(2, 2))])]);
  assert.deepEqual(lossesIn(await recover(disk, [1, 2])), [tornIn(12, 3), undefined, undefined]);
});

test("the worse of two losses counts, in either order", async () => {
  const disk = await diskWith([first], [second.subarray(0, -1)]);
  disk.lose(journalPath(1));
  assert.deepEqual(
    lossesIn(await recover(disk, [1, 2])),
    LOGS.map(() => DAMAGED),
  );
  assert.deepEqual(
    lossesIn(await recover(await diskWith([first, second.subarray(0, -1)]), [1, 2])),
    LOGS.map(() => DAMAGED),
    "the next file, made before it was needed, is missing",
  );
});

test("a file that is cut off between two groups is damaged if its groups continue in the next file", async () => {
  for (const kept of [[first], []]) {
    const recovered = await recover(await diskWith(kept, [third]), [1, 2]);
    assert.deepEqual(
      lossesIn(recovered),
      LOGS.map(() => DAMAGED),
      `${kept.length} groups are left`,
    );
  }
});

test("groups with unreadable numbers are damage, so that those numbers are not used again", async () => {
  const disk = await diskWith([first], [second], [third]);
  disk.lose(journalPath(3));
  assert.equal((await recover(disk, [1, 2, 3])).isDamaged, true);
  assert.equal((await recover(await diskWith([first, second.subarray(0, -1)]), [1])).isDamaged, false);
});

test("the group numbers of another process may begin anywhere", async () => {
  const disk = new FaultyFiles();
  await writeJournalFile(disk, { number: 4, follows: 0 }, [first]);
  await writeJournalFile(disk, { number: 6, follows: 0 }, [third]);
  assert.deepEqual(lossesIn(await recover(disk, [4, 6])), [undefined, undefined, undefined]);
});

test("a file of a newer release is refused, and nothing is changed", async () => {
  const disk = await diskWith([first]);
  disk.damage(journalPath(1), (bytes) => {
    bytes.writeUInt32LE(2, 4);
    bytes.writeUInt32LE(crc32(bytes.subarray(0, 28)), 28);
    return bytes;
  });
  await assert.rejects(recover(disk, [1]), { reason: "DATA_FOLDER_MISMATCH" });
  assert.deepEqual(disk.paths(), [journalPath(1)]);
});

test("logs that this broker no longer has keep no file and have no entries", async () => {
  const recovered = await recover(
    await diskWith([first, second], [groupBytes(13, [partOf(9, frames(1, 1))])]),
    [1, 2],
    { logs: [2] },
  );
  assert.deepEqual([...(recovered.logsOf.get(1) ?? [])], ["2-2"]);
  assert.equal(recovered.logsOf.get(2), undefined);
  assert.deepEqual(tailOf(recovered, 1), { parts: [], lost: undefined });
});

test("bytes in a record that look like a group cannot raise the group number beyond that of a real journal", async () => {
  const forged = groupBytes(Number.MAX_SAFE_INTEGER, [partOf(1, frames(1, 1))]);
  const disk = await diskWith([
    first,
    spoiled(groupBytes(12, [partOf(1, [{ ...(frames(3, 3)[0] ?? assert.fail()), body: forged }])]), 3),
  ]);
  const recovered = await recover(disk, [1]);
  assert.ok(Number.isSafeInteger(recovered.group + 1_000_000_000), `group ${recovered.group}`);
});
