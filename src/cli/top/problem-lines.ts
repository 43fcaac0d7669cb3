import { wrapText } from "../../base/text/fit-text.ts";
import { printable } from "../../base/text/printable.ts";
import type { ClusterStatistics } from "../../client/index.ts";
import { formatTime } from "../../console/web/model/format.ts";
import { EXAMPLES_MAX, type ProblemEntry, problemEntries } from "../../console/web/model/problem-entries.ts";
import type { Line } from "../live/styled-line.ts";
import { plural } from "../output/print.ts";
import { MARKS } from "./top-columns.ts";

export interface ProblemLayout {
  /** Whether the problems of one kind are one entry. */
  readonly combines: boolean;
  readonly width: number;
  readonly linesMax: number;
}

/**
 * Describes the problems, most urgent first. If there is too little space, the examples and remedies of the last
 * entries are left out first, then the last entries themselves. The first entry is always shown, and keeps its remedy
 * as long as possible.
 */
export function problemLines(cluster: ClusterStatistics, { combines, width, linesMax }: ProblemLayout): Line[] {
  const shown: { readonly summary: readonly Line[]; readonly remedy: readonly Line[]; isWhole: boolean }[] = [];
  let left = linesMax;
  let hidden = cluster.problemCount;
  const entries = combines
    ? problemEntries(cluster)
    : cluster.problems.flatMap((problem) => problemEntries({ problems: [problem] }));
  for (const entry of entries) {
    const summary = summaryLines(entry, { width, nowMs: cluster.measuredMs });
    const remedy = remedyLines(entry, width);
    const isFirst = shown.length === 0;
    // A line is kept for the number of problems that are not shown.
    const kept = hidden > entry.count ? 1 : 0;
    if (!isFirst && summary.length + kept > left) break;
    const isWhole = isFirst && summary.length + remedy.length + kept <= left;
    shown.push({ summary, remedy, isWhole });
    hidden -= entry.count;
    left -= summary.length + (isWhole ? remedy.length : 0);
  }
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
  { headline, first: { severity, sinceMs } }: ProblemEntry,
  { width, nowMs }: { readonly width: number; readonly nowMs: number },
): Line[] {
  const { mark, style } = MARKS[severity === "critical" ? "bad" : "warning"];
  return hanging(`${mark} ${headline} (since ${formatTime(sinceMs, nowMs, "local")})`, { indent: 0, width }).map(
    (text) => [{ text, style }],
  );
}

/** An entry of several problems names the oldest, or a few critical ones, and has the remedy of the oldest. */
function remedyLines({ first, listed, count }: ProblemEntry, width: number): Line[] {
  const examples = count === 1 ? [] : listed.slice(0, first.severity === "critical" ? EXAMPLES_MAX : 1);
  const [oldest, ...others] = examples.map(({ summary }) => `· ${summary}`);
  return [oldest ?? [], `→ ${first.remedy}`, others]
    .flat()
    .flatMap((text) => hanging(text, { indent: 2, width }))
    .map((text) => [text]);
}

/** Wraps a text that begins with a sign. Its other lines begin below the first word. */
function hanging(text: string, { indent, width }: { readonly indent: number; readonly width: number }): string[] {
  return wrapText(printable(text), width - indent - 2).map(
    (line, at) => `${" ".repeat(at === 0 ? indent : indent + 2)}${line}`,
  );
}
