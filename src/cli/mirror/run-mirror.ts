/** Runs a mirror until it has caught up or is stopped, and prints its state. */

import { QuireError } from "../../base/errors.ts";
import { printable } from "../../base/text/printable.ts";
import { pause } from "../../base/waiting.ts";
import type { Mirror } from "../../tools/mirror/mirror.ts";
import { endedOrAborted } from "../live/ended-or-aborted.ts";
import { repeat } from "../live/repeat.ts";
import { plural, print } from "../output/print.ts";
import { type MirrorReport, reportOf, statusLine, summary } from "./mirror-report.ts";

export interface RunOptions {
  readonly once: boolean;
  readonly json: boolean;
  readonly intervalMs: number;
  readonly signal: AbortSignal;
}

const LISTING = "list of topics";
const LEFT_OUT_CHECK_MS = 600_000;

/** @throws QuireError with `once`, if something was not copied */
export async function runMirror(mirror: Mirror, options: RunOptions): Promise<void> {
  const { once, json, intervalMs, signal } = options;
  const { clock, findings } = mirror.context;
  const ended = new AbortController();
  const timing = { clock, intervalMs, signal: ended.signal };
  // The reports have their own rhythm, because a round can wait long for a cluster that is down.
  const reports = Promise.all([repeat(timing, reporter(mirror, json)), repeat(timing, () => mirror.lookAtSources())]);
  let report: MirrorReport;
  try {
    await endedOrAborted(once ? copyOnce(mirror, signal) : copyForEver(mirror, options), signal);
    report = reportOf(mirror);
  } finally {
    mirror.stop();
    ended.abort();
    await reports;
  }
  print(json ? JSON.stringify(report) : summary(report));
  const [first, ...others] = findings.problems;
  if (!once || signal.aborted || first === undefined) return;
  const rest = others.length === 0 ? "" : `, and ${plural(others.length, "other problem")} above`;
  throw new QuireError(
    first.error.reason,
    `the copy is not complete because of ${printable(findings.titleOf(first.subject))}${rest}; ` +
      "when that is solved, run the command again",
  );
}

async function copyOnce(mirror: Mirror, signal: AbortSignal): Promise<void> {
  await mirror.nameLeftOut();
  await mirror.followTopics(true);
  if (mirror.topics.size === 0 && mirror.context.findings.problems.length === 0) {
    throw new QuireError(
      "TOPIC_NOT_FOUND",
      "the source has no topic to copy; quire topic list shows the topics that the user may see",
    );
  }
  // Until a copy has its queue groups, compaction and retention remove the records of unfinished jobs.
  await mirror.followQueues();
  await mirror.untilCaughtUp(signal);
  await mirror.followGroups();
}

async function copyForEver(mirror: Mirror, { intervalMs, signal }: RunOptions): Promise<void> {
  const { clock, findings } = mirror.context;
  for (let namedMs = Number.NEGATIVE_INFINITY; !signal.aborted;) {
    if (clock.monotonicMs() - namedMs >= LEFT_OUT_CHECK_MS) {
      namedMs = clock.monotonicMs();
      await mirror.nameLeftOut();
    }
    try {
      await mirror.followTopics();
      findings.solved(LISTING);
      await mirror.followGroups();
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
      findings.problem(LISTING, thrown);
    }
    await pause(clock, intervalMs, signal);
  }
}

/** Returns the function that prints the state. People get no line that equals the one before it. */
function reporter(mirror: Mirror, json: boolean): () => Promise<void> {
  let previous = reportOf(mirror);
  let previousLine = "";
  return async () => {
    const report = reportOf(mirror);
    const line = statusLine(report, previous, (subject) => mirror.context.findings.titleOf(subject));
    if (json) print(JSON.stringify(report));
    else if (line !== previousLine) print(`${new Date(report.timeMs).toISOString().replace(/\.\d+/, "")}  ${line}`);
    previous = report;
    previousLine = line;
  };
}
