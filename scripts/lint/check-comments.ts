import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { parseSync } from "oxc-parser";

/** The `lineWidth` of biome.json. The formatter does not wrap comments. */
const COLUMNS_MAX = 120;
/** The row of a table, or an indented example. */
const PREFORMATTED = /^\s*\* (\|| {4})/;

/** Returns a message for each line of a comment in the folder that is too long. */
export function checkComments(folder: string): string[] {
  return readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((file) => /\.(tsx?|mjs)$/.test(file) && !/generated|node_modules/.test(file))
    .map((file) => join(folder, file))
    .flatMap((file) =>
      longCommentLines(file, readFileSync(file, "utf8")).map(
        (line) => `${file}:${line}: the comment is wider than ${COLUMNS_MAX} columns; wrap it`,
      ),
    );
}

/** Returns the numbers of the lines, from 1. */
export function longCommentLines(file: string, code: string): number[] {
  const lines = code.split("\n");
  if (lines.every(({ length }) => length <= COLUMNS_MAX)) return [];
  const { comments } = parseSync(file, code);
  let start = 0;
  return lines.flatMap((line, at) => {
    const beyond = start + COLUMNS_MAX;
    start += line.length + 1;
    if (line.length <= COLUMNS_MAX || PREFORMATTED.test(line)) return [];
    return comments.some((comment) => comment.end > beyond && comment.start < start) ? [at + 1] : [];
  });
}
