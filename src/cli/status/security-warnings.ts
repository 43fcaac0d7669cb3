/**
 * The problems of security, placement, transactions, lag, queues and MQTT that `quire cluster status` shows. They
 * never change its exit code, because scripts wait for it between restarts.
 */
import type { Problem, Quire } from "../../client/index.js";
import { blocksReadersOf } from "../../console/web/model/blocked-readers.js";

export type SecurityWarning = Pick<Problem, "kind" | "summary" | "remedy">;

const KINDS: readonly string[] = [
  "CERTIFICATE_EXPIRED",
  "CERTIFICATE_EXPIRING",
  "BROKER_INSECURE",
  "REPLICAS_SHARE_MACHINE",
  "GROWTH_STUCK",
  "TRANSACTION_BLOCKS_READERS",
  "GROUP_BEHIND",
  "ROUTE_SUSPENDED",
  "QUEUE_FULL",
];
/** A broker waits for a second for others that do not report. */
const STATISTICS_MS_MAX = 3_000;

/**
 * Returns none if there are no statistics, as with brokers of release 0.1.0: the rest of the status matters most when a
 * cluster is in trouble.
 */
async function problemsOf(quire: Quire): Promise<readonly Problem[]> {
  const statistics = await quire
    .statistics()
    .cluster({ timeoutMs: STATISTICS_MS_MAX })
    .catch(() => undefined);
  return statistics?.problems ?? [];
}

/** Returns a line for each of these topics whose readers wait behind an open transaction. */
export async function blockedReaderLines(
  quire: Quire,
  topics: readonly { readonly topic: string }[],
): Promise<string[]> {
  return (await problemsOf(quire)).filter((problem) => blocksReadersOf(problem, topics)).map(warningLine);
}

export async function securityWarnings(quire: Quire): Promise<SecurityWarning[]> {
  return (await problemsOf(quire))
    .filter(({ kind }) => KINDS.includes(kind) || kind.startsWith("MQTT_"))
    .map(({ kind, summary, remedy }) => ({ kind, summary, remedy }));
}

export const warningLine = ({ summary, remedy }: SecurityWarning): string => `Warning: ${summary}. ${remedy}.`;
