import { leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("storage");
const SMALL = "core/storage/small/small-folder.ts";
const SMALL_FILE = "core/storage/small/open-small-file.ts";
const SMALL_LOGS = "core/storage/small/small-logs.ts";
const FOLDER_TESTS = "test/core/storage/small/small-folder.test.ts";
const SMALL_TESTS = "test/core/storage/small/small-logs.test.ts";

/** Mistakes in the logs that the database keeps. See `src/core/storage/small/README.md` for their rules. */
export const smallLogMutants: readonly Mutant[] = [
  mutant("rule 2: a small log counts as synced before the database has it", [
    SMALL_FILE,
    "if (this.file.isSaved)",
    "if (false)",
  ]),
  leftTo(
    SMALL_TESTS,
    mutant("rule 2: a small log moves to files that are not synced", [SMALL, "{ sync: true }", "{ sync: false }"]),
  ),
  mutant("a log that has moved to files stays in the database", [SMALL, "await this.#saveImage(NO_BYTES);", ""]),
  leftTo(
    SMALL_TESTS,
    mutant("rule 2: a small log leaves the database before the names of its files are on disk", [
      SMALL,
      "await files.syncFolder(this.path);",
      "",
    ]),
  ),
  leftTo(
    SMALL_TESTS,
    mutant(
      "rule 11: a move is repeated after a failed write of the database",
      [SMALL, "await this.#saved;\n        await logsFolder.change(", "await logsFolder.change("],
      [SMALL, "return this.#move ?? this.#saved;", ";"],
    ),
  ),
  leftTo(
    SMALL_TESTS,
    mutant("a deleted small log leaves the database before the files of an interrupted move are gone", [
      "core/storage/segmented-logs.ts",
      "const small = await this.#smallLogs.find(logKeyOf(record));",
      "const small = await this.#smallLogs.find(logKeyOf(record));\n        await small?.end();",
    ]),
  ),
  leftTo(
    SMALL_TESTS,
    mutant("a small log reports entries that are only in memory", [
      "core/storage/segments/segmented-log.ts",
      "await this.#options.small?.moveOut();",
      ";",
    ]),
  ),
  leftTo(
    SMALL_TESTS,
    mutant("a small log is created before the data folder has format 3", [
      "core/storage/segmented-logs.ts",
      "this.#options.small?.isAllowed() !== true",
      "this.#options.small === undefined",
    ]),
  ),
  leftTo(
    SMALL_TESTS,
    mutant("a small log keeps dropped segments in the database", [
      SMALL,
      "if (this.#unlink(name)?.isSaved)",
      "if (this.#unlink(name) === null)",
    ]),
  ),
  leftTo(
    FOLDER_TESTS,
    mutant("a small log moves into the folder of an interrupted move", [
      SMALL,
      "await files.removeFolder(this.path);",
      "",
    ]),
  ),
  leftTo(
    SMALL_TESTS,
    mutant("rule 2: a small log leaves the database before the name of its folder is on disk", [
      SMALL,
      "await logsFolder.change(async",
      "await ((change) => change())(async",
    ]),
  ),
  leftTo(
    SMALL_TESTS,
    mutant("the files of an interrupted move count instead of the small log", [
      SMALL_LOGS,
      "const pages = (await this.#store.logPages(key)).get(key);",
      "const pages = (await this.#files.list(this.#pathOf(key))) ? undefined : (await this.#store.logPages(key)).get(key);",
    ]),
  ),
  leftTo(
    SMALL_TESTS,
    mutant("an empty small log hides a log that has files", [
      SMALL_LOGS,
      "=== undefined ? this.#add(key) : undefined",
      "=== null ? undefined : this.#add(key)",
    ]),
  ),
  leftTo(
    FOLDER_TESTS,
    mutant("a small log changes its files while it moves", [
      SMALL_LOGS,
      "folder.moving?.then(() => this.#atFolder(path, small, onDisk)) ??",
      "",
    ]),
  ),
  leftTo(
    FOLDER_TESTS,
    mutant("rule 11: a small log saves again after a failed write of the database", [
      SMALL,
      "this.#saved = this.#saved.then(",
      "this.#saved = this.#saved.catch(() => {}).then(",
    ]),
  ),
  leftTo(
    SMALL_TESTS,
    mutant("a small log is set aside without its entries", [
      "core/storage/segmented-logs.ts",
      "await this.moveToFiles(record);",
      "",
    ]),
  ),
  leftTo(
    SMALL_TESTS,
    mutant("a small log that has moved to files notes no end", [
      "core/storage/segmented-logs.ts",
      "small.isSmall ? undefined : write(end)",
      "undefined",
    ]),
  ),
  leftTo(
    "test/core/storage/small/folder-image.test.ts",
    mutant("a small log that shrinks keeps its last pages", [
      "core/storage/small/folder-image.ts",
      "Math.max(from.length, to.length)",
      "to.length",
    ]),
  ),
  leftTo(
    "test/core/storage/small/small-room.test.ts",
    mutant("small logs together have no limit", ["core/storage/small/small-room.ts", " - this.usedBytes", ""]),
  ),
];
