import { globSync, readFileSync } from "node:fs";
import { join, posix, sep } from "node:path";
import { importsOf } from "./check-imports.ts";
import { LISTS, REMOVABLE_PROTOCOLS } from "./check-lists.ts";

/** Like the examples, the benchmarks and the trials of limits may use any protocol. */
const FREE_FOLDERS = ["scripts/bench", "scripts/limits"];

/** The folders that are deleted with a protocol. */
const foldersOf = (protocol: string): string[] => [
  `src/protocols/${protocol}`,
  `test/protocols/${protocol}`,
  `test/${protocol}-clients`,
  "test/protocols/together",
  "test/stored-data",
];

const isIn = (folders: readonly string[], path: string): boolean =>
  folders.some((folder) => path.startsWith(`${folder}/`));

/**
 * Checks that the tests and scripts of a project that remain without a protocol import nothing that is deleted with it.
 * Returns a message for each problem.
 */
export function checkProtocolUsers(project: string): string[] {
  return globSync("{test,scripts}/**/*.{ts,mts,mjs}", { cwd: project })
    .map((file) => file.replaceAll(sep, "/"))
    .filter((file) => !isIn([...LISTS, ...FREE_FOLDERS], file))
    .sort()
    .flatMap((file) => checkFile(file, readFileSync(join(project, file), "utf8")));
}

function checkFile(file: string, code: string): string[] {
  const survived = REMOVABLE_PROTOCOLS.filter((protocol) => !isIn(foldersOf(protocol), file));
  return importsOf(file, code).flatMap(({ specifier }) => {
    if (!specifier.startsWith(".")) return [];
    const target = posix.join(posix.dirname(file), specifier);
    const needed = survived.find((protocol) => isIn(foldersOf(protocol), target));
    if (needed === undefined) return [];
    return (
      `${file} imports "${specifier}", which a build without ${needed} lacks; ` +
      `move the file to test/protocols/${needed}, or to test/protocols/together if it needs several protocols`
    );
  });
}
