/**
 * The problems of security, placement, transactions, lag, queues and MQTT that `quire cluster status` shows as
 * warnings. A warning never changes its exit code, because scripts wait for it between restarts.
 */

import { formatCount } from "../../base/text/format.ts";
import type { ClusterStatistics, Problem, Quire } from "../../client/index.ts";
import { blocksReadersOf } from "../../console/web/model/blocked-readers.ts";
import { EXAMPLES_MAX, problemEntries } from "../../console/web/model/problem-entries.ts";
import { isForPerson } from "../output/print.ts";

export interface SecurityWarning extends Pick<Problem, "kind" | "summary" | "remedy"> {
  /** The number of all warnings of this kind. Present if the broker has listed only some of them. */
  readonly kindCount?: number;
}

const KINDS: readonly string[] = [
  "CERTIFICATE_EXPIRED",
  "CERTIFICATE_EXPIRING",
  "BROKER_INSECURE",
  "REBUILD_BLOCKED",
  "BROKER_ABSENT",
  "REPLICAS_SHARE_MACHINE",
  "GROWTH_STUCK",
  "TRANSACTION_BLOCKS_READERS",
  "GROUP_BEHIND",
  "ROUTE_SUSPENDED",
  "CLIENT_STUCK",
  "QUEUE_FULL",
];
/** A broker waits for a second for others that do not report. */
const STATISTICS_MS_MAX = 3_000;

type Problems = Pick<ClusterStatistics, "problems" | "shortenedProblemKinds">;

/** Returns none if the statistics are not available. */
async function problemsOf(quire: Quire): Promise<Problems> {
  const statistics = await quire
    .statistics()
    .cluster({ timeoutMs: STATISTICS_MS_MAX })
    .catch(() => undefined);
  return statistics ?? { problems: [] };
}

/** Returns a line for each of these topics whose readers wait behind an open transaction. */
export async function blockedReaderLines(
  quire: Quire,
  topics: readonly { readonly topic: string }[],
): Promise<string[]> {
  return (await problemsOf(quire)).problems.filter((problem) => blocksReadersOf(problem, topics)).map(warningLine);
}

export function securityWarnings({ problems, shortenedProblemKinds = {} }: Problems): SecurityWarning[] {
  return problems
    .filter(({ kind }) => KINDS.includes(kind) || kind.startsWith("MQTT_"))
    .map(({ kind, summary, remedy }) => {
      const kindCount = shortenedProblemKinds[kind];
      return { kind, summary, remedy, ...(kindCount !== undefined && { kindCount }) };
    });
}

const warningLine = ({ summary, remedy }: SecurityWarning): string => `Warning: ${summary}. ${remedy}.`;

/**
 * A person gets one warning for each kind, with the oldest of its problems below. A script gets one line for each
 * problem.
 */
export function warningLines(problems: readonly SecurityWarning[], stream: NodeJS.WriteStream): string[] {
  if (!isForPerson(stream)) return problems.map(warningLine);
  const shortenedProblemKinds = Object.fromEntries(
    problems.flatMap(({ kind, kindCount }) => (kindCount === undefined ? [] : [[kind, kindCount]])),
  );
  return problemEntries({ problems, shortenedProblemKinds }).flatMap(({ headline, first, listed, count }) => {
    if (count === 1) return warningLine(first);
    const examples = listed.slice(0, EXAMPLES_MAX).map(({ summary, remedy }) => `- ${summary}. ${remedy}.`);
    const rest = count > examples.length ? [`- and ${formatCount(count - examples.length)} more`] : [];
    return [`Warning: ${headline}:`, ...examples, ...rest];
  });
}
