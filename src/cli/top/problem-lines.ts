import { printable, wrapText } from "../../base/text/fit-text.js";
import type { ClusterStatistics, Problem } from "../../client/index.js";
import { formatTime } from "../../console/web/model/format.js";
import type { Line } from "../live/styled-line.js";
import { plural } from "../output/print.js";
import { MARKS } from "./top-columns.js";

interface Space {
  readonly width: number;
  readonly linesMax: number;
}

/**
 * Describes the problems, most urgent first. If there is too little space, the remedies of the last problems are left
 * out first, then the last problems themselves. The first problem is always shown, and keeps its remedy as long as
 * possible.
 */
export function problemLines(
  { problems, problemCount, measuredMs }: ClusterStatistics,
  { width, linesMax }: Space,
): Line[] {
  const shown: { readonly summary: readonly Line[]; readonly remedy: readonly Line[]; isWhole: boolean }[] = [];
  let left = linesMax;
  for (const problem of problems) {
    const summary = summaryLines(problem, { width, nowMs: measuredMs });
    const remedy = remedyLines(problem.remedy, width);
    const isFirst = shown.length === 0;
    // A line is kept for the number of problems that are not shown.
    const kept = shown.length + 1 < problemCount ? 1 : 0;
    if (!isFirst && summary.length + kept > left) break;
    const isWhole = isFirst && summary.length + remedy.length + kept <= left;
    shown.push({ summary, remedy, isWhole });
    left -= summary.length + (isWhole ? remedy.length : 0);
  }
  const hidden = problemCount - shown.length;
  if (hidden > 0) left -= 1;
  for (const problem of shown.filter(({ isWhole }) => !isWhole)) {
    left -= problem.remedy.length;
    if (left < 0) break;
    problem.isWhole = true;
  }
  const lines = shown.flatMap(({ summary, remedy, isWhole }) => (isWhole ? [...summary, ...remedy] : summary));
  return hidden > 0 ? [...lines, [{ text: `  and ${plural(hidden, "more problem")}`, style: "dim" }]] : lines;
}

function summaryLines(
  { severity, summary, sinceMs }: Problem,
  { width, nowMs }: { readonly width: number; readonly nowMs: number },
): Line[] {
  const { mark, style } = MARKS[severity === "critical" ? "bad" : "warning"];
  return hanging(`${mark} ${summary} (since ${formatTime(sinceMs, nowMs, "local")})`, { indent: 0, width }).map(
    (text) => [{ text, style }],
  );
}

const remedyLines = (remedy: string, width: number): Line[] =>
  hanging(`→ ${remedy}`, { indent: 2, width }).map((text) => [text]);

/** Wraps a text that begins with a sign. Its other lines begin below the first word. */
function hanging(text: string, { indent, width }: { readonly indent: number; readonly width: number }): string[] {
  return wrapText(printable(text), width - indent - 2).map(
    (line, at) => `${" ".repeat(at === 0 ? indent : indent + 2)}${line}`,
  );
}
