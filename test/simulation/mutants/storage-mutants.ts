import { leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("storage");
const SYNC = "this.#file.sync((error) => {";

export const storageMutants: readonly Mutant[] = [
  mutant("rule 2: a write group counts as synced without a sync", [
    "core/storage/segments/log-writer.ts",
    SYNC,
    "((synced) => synced(null))((error) => {",
  ]),
  mutant("rule 2: entries in a new segment count before its name is on disk", [
    "core/storage/segments/segment-file.ts",
    "this.isUnnamed = begins;",
    "this.isUnnamed = false;",
  ]),
  mutant("rule 2: the database answers before the batch is on disk", [
    "core/storage/database/mirrored-database.ts",
    "await this.#writeToCopies(",
    "void this.#writeToCopies(",
  ]),
  leftTo(
    "test/core/storage/database/open-mirrored.test.ts",
    mutant("rule 10: a damaged copy of the database is used", [
      "core/storage/database/open-mirrored.ts",
      "isWhole: areValuesRight && note?.sum === content.sum",
      "isWhole: note !== undefined",
    ]),
  ),
  mutant("rule 11: a failed sync counts as successful", [
    "core/storage/segments/log-writer.ts",
    SYNC,
    "this.#file.sync((failed) => {\n            const error = null;",
  ]),
  mutant("rule 11: a failed sync is repeated", [
    "core/storage/segments/log-writer.ts",
    SYNC,
    "((synced) => this.#file.sync((error) => (error === null ? synced(null) : this.#file.sync(synced))))((error) => {",
  ]),
  leftTo(
    "test/core/storage/segments/recovery-damage.test.ts",
    mutant(
      "rule 10: a log with damaged bytes at its end is not in doubt",
      [
        "core/storage/segments/recovery-rules.ts",
        "return { kind: isProven || isFollowed",
        "return undefined;\n    ({ kind: isProven || isFollowed",
      ],
      [
        "core/storage/segments/recovery-rules.ts",
        "from: indexPlus(at.lastIndex, 1) };\n}",
        "from: indexPlus(at.lastIndex, 1) });\n}",
      ],
    ),
  ),
  leftTo(
    "test/core/storage/segments/recovery-damage.test.ts",
    mutant(
      "rule 10: a doubt is not saved",
      ["core/storage/segments/repair-log.ts", "...(doubt && { doubt }),", ""],
      ["core/storage/segments/segmented-log.ts", "...(this.#doubt && { doubt: this.#doubt }),", ""],
    ),
  ),
  mutant("rule 2: the journal answers before the write group is on disk", [
    "core/storage/journal/journal.ts",
    "return into.file.sync((failure) => {",
    "return ((done) => done(null))((failure) => {",
  ]),
  mutant("rule 11: a failed sync of the journal counts as successful", [
    "core/storage/journal/journal.ts",
    "if (failure !== null)\n                    return this.#groupDone(group, failure);",
    "",
  ]),
  leftTo(
    "test/core/storage/note-file.test.ts",
    mutant("a removed note shares a sync that began before its removal", [
      "core/storage/note-file.ts",
      "this.#nextSync = undefined; this.#lastSync = this.#sync();",
      "this.#lastSync = this.#sync().then(() => { this.#nextSync = undefined; });",
    ]),
  ),
  leftTo(
    "test/core/storage/database/open-mirrored.test.ts",
    mutant("a copy of the database is restored only if all its entries differ", [
      "core/storage/database/open-mirrored.ts",
      ".some(differs)",
      ".every(differs)",
    ]),
  ),
  leftTo(
    "test/core/storage/journal/write-behind.test.ts",
    mutant("the write-behind waits for other background work at any debt", [
      "core/storage/journal/write-behind.ts",
      "this.#debt() === 1",
      "false",
    ]),
  ),
  mutant("the tail cache returns overwritten batches", [
    "core/storage/cache/tail-ring.ts",
    "return position >= this.#head - this.bytes;",
    "return true;",
  ]),
  mutant("the tail cache drops entries that are only in the journal", [
    "core/storage/cache/tail-window.ts",
    "this.#unwritten.first <= droppable",
    "this.#unwritten.first <= this.#releasedIndex",
  ]),
  mutant("recovery ignores the journal", ["core/storage/journal/replay.ts", "frames.push(frame);", "continue;"]),
  leftTo(
    "test/core/storage/segments/recovery-crash.slow.test.ts",
    mutant("recovery restores truncated entries from the journal", [
      "core/storage/journal/log-in-journal.ts",
      "this.#voidThrough = this.#journal.group;",
      "",
    ]),
  ),
  mutant("a journal file is removed before its entries are in their segments", [
    "core/storage/journal/journal-files.ts",
    "logs.size === 0 && number < this.#firstKept",
    "number < this.#firstKept",
  ]),
  leftTo(
    "test/core/storage/journal/journal-losses.test.ts",
    mutant("rule 10: damaged bytes at the end of the journal leave no log in doubt", [
      "core/storage/journal/replay.ts",
      "tail.lost.filter(",
      "[].filter(",
    ]),
  ),
  leftTo(
    "test/core/storage/segments/recovery-crash.slow.test.ts",
    mutant("a checkpoint covers unsynced entries", [
      "core/storage/segments/segmented-log.ts",
      "const { index, place, group } = this.#writer.durable;",
      "const [index, place, { group }] = [this.#state.lastIndex, this.#state.end, this.#writer.durable];",
    ]),
  ),
  mutant("recovery ignores entries after the checkpoint", [
    "core/storage/segments/log-scan.ts",
    "await this.#scanHead((await files.size(this.#path(head.first))) ?? 0, closedGroup)",
    "await this.#scanHead(0, closedGroup)",
  ]),
  leftTo(
    "test/core/storage/segments/log-faults.test.ts",
    mutant("recovery takes unsynced entries for synced", [
      "core/storage/segments/repair-log.ts",
      "if (scan.isTailUnsynced)",
      "if (false)",
    ]),
  ),
  leftTo(
    "test/core/storage/segments/recovery-damage.test.ts",
    mutant("reads do not verify the checksum of bodies", [
      "core/storage/segments/log-reader.ts",
      "isContentIntact(header, content)",
      "true",
    ]),
  ),
  leftTo(
    "test/core/storage/segments/frame-versions.slow.test.ts",
    mutant("reads of outlines do not verify the checksum of the record index", [
      "core/storage/segments/log-reader.ts",
      "isRecordIndexIntact(header, content)",
      "true",
    ]),
  ),
  leftTo(
    "test/core/storage/segments/recovery-damage.test.ts",
    mutant("recovery does not verify the checksum of bodies", [
      "core/storage/segments/segment-scan.ts",
      "if (!isContentIntact(",
      "if (false && !isContentIntact(",
    ]),
  ),
  leftTo(
    "test/core/storage/segments/log-ends.test.ts",
    mutant("rule 10: a log that was cut off between two entries is not in doubt", [
      "core/storage/segments/log-ends.ts",
      "this.#notes.changed();",
      "",
    ]),
  ),
  leftTo(
    "test/core/storage/segments/truncation.test.ts",
    mutant("truncated entries stay in the file", [
      "core/storage/segments/pending-cut.ts",
      "await file.truncate(position);",
      "",
    ]),
  ),
];
