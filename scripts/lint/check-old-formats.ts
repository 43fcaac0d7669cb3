import { globSync, readFileSync } from "node:fs";
import { join, matchesGlob, sep } from "node:path";

/** The code that applies metadata commands. Only it may ask at which level a command was appended. */
const METADATA_STATE = ["core/cluster/metadata/**", "protocols/*/state/**"];

/** The code that defines, replays or restores stored data. */
const READERS = [
  ...METADATA_STATE,
  "base/access/{authors,producer-owner}.ts",
  "base/records/**",
  "core/broker/**/{state/*,*-state,*-steps,*-snapshot}.ts",
  "core/cluster/formation/cluster-membership.ts",
  "core/storage/**",
  "node/folder-place.ts",
  "protocols/amqp/model/topology.ts",
  "{tools,protocols/*/tools}/backup/**",
];

/** A release before the last one, or a feature level at which no broker serves. */
const OLD_VERSION = /(?<![\d.])0\.[1-4]\.0(?!\.?\d)|\brelease 0\.[1-4]\b|\bfeature level ([1-9]|10)\b/i;

/**
 * Keeps the knowledge of old releases in the code that reads their data. Anywhere else, it would be a second behaviour.
 * Returns a message for each problem.
 */
export function checkOldFormats(sourceFolder: string): string[] {
  return globSync("**/*.{ts,tsx}", { cwd: sourceFolder, exclude: ["**/generated"] }).flatMap((path) => {
    const file = path.replaceAll(sep, "/");
    const isIn = (patterns: readonly string[]): boolean => patterns.some((pattern) => matchesGlob(file, pattern));
    return readFileSync(join(sourceFolder, file), "utf8")
      .split("\n")
      .flatMap((line, at) => {
        const place = `src/${file}:${at + 1}`;
        if (line.includes('/replayed-level.ts"') && !isIn(METADATA_STATE))
          return `${place}: only code that applies metadata commands may ask for their level`;
        if (OLD_VERSION.test(line) && !isIn(READERS))
          return `${place}: only state and storage code may know old releases and feature levels`;
        return [];
      });
  });
}
