import type { SavedRow } from "../../../../src/protocols/mqtt/state/sessions/backup/saved-rows.ts";

/** A page of a backup with every kind of row. Later releases must still read it. */
export const SAVED_ROWS: readonly SavedRow[] = [
  ["source", 7, "t", 0, 20],
  ["session", "a", 3, "ann", 60_000, 1, 9],
  ["subscription", "x/#", 2, [[7, 5]]],
  ["subscription", "$share/g/y", 1, []],
  ["scan", "x/#", [[7, 2]], "x/1"],
  ["flight", 7, 4, 8, [2], true, ""],
  ["flight", 7, -3, 9, [2], false, "x/1"],
  ["received", 77],
  ["session", "b", 4, "", 1_000, 0, 0],
  ["subscription", "x/#", 1, []],
  ["member", "$share/g/y", "a", 3],
  ["loan", 7, 11, true],
  ["loan", 7, 12, false],
  ["group", 2, []],
  [
    "run",
    "x/#",
    7,
    [
      [3, 4],
      [9, 1],
    ],
  ],
  ["run", "$share/g/y", 7, [[13, 2]]],
];
