import { printable } from "../../base/text/printable.ts";
import type { CompatibilityReport } from "../../client/index.ts";
import { ExitCode } from "../command-line/exit-codes.ts";
import { print, printJson, prose } from "../output/print.ts";

/**
 * Prints the result of a check, and lets the command fail unless the compatibility is proven.
 *
 * @param previous names the old schema
 */
export function printReport(
  report: CompatibilityReport,
  { file, previous, json }: { file: string; previous: string; json: boolean },
): void {
  const { isCompatible, compatibility, problems } = report;
  if (!isCompatible) process.exitCode = ExitCode.failed;
  if (json) return printJson(report);
  if (compatibility === "none")
    return print(`${file} is valid. It was not compared with ${previous}, because the compatibility is none.`);
  if (isCompatible) return print(`${file} keeps ${compatibility} compatibility with ${previous}.`);
  print(`${file} does not keep ${compatibility} compatibility with ${previous}:\n`);
  print(
    prose([
      ["DIRECTION", "PATH", "REASON"],
      ...problems.map(({ direction, path, reason }) => [direction, printable(path), printable(reason)]),
    ]),
  );
}
