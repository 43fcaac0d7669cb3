import { paragraph, print, printJson, table } from "../output/print.ts";
import { certsCommand } from "./certificate-options.ts";
import type { WrittenFile } from "./files.ts";

/** Formats the day of a time in UTC: `2027-12-26`. */
export const formatDay = (ms: number): string => new Date(ms).toISOString().slice(0, 10);

export const writtenTable = (files: readonly WrittenFile[]): string =>
  table(
    ["WRITTEN", "CONTENT", "EXPIRES"],
    files.map(({ path, content, expiresMs }) => [path, content, expiresMs === undefined ? "" : formatDay(expiresMs)]),
  );

/** Prints what a command has written, and for people what to do next. */
export function printWritten(
  files: readonly WrittenFile[],
  { json, next }: { json: boolean; next: readonly string[] },
): void {
  if (json) printJson({ files });
  else print([writtenTable(files), "", ...next.map(paragraph)].join("\n"));
}

/** Returns a sentence if a certificate expires earlier than it was asked to, which only its authority can cause. */
export function shortenedNote(files: readonly WrittenFile[], askedMs: number, folder: string): string[] {
  const wholeSecondMs = askedMs - (askedMs % 1_000);
  const isShortened = files.some(({ expiresMs = askedMs }) => expiresMs < wholeSecondMs);
  return isShortened
    ? [
        "No certificate outlives its authority, so this is earlier than you asked. " +
          `\`${certsCommand("renew --authority", { folder })}\` extends the authority.`,
      ]
    : [];
}
