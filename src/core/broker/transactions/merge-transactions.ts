import { transactionLimits } from "../../../base/limits.ts";
import { transactionName } from "../../../base/transaction-id.ts";
import type { ReportedTransaction } from "./transactions-port.ts";

const PARTITIONS_NAMED_MAX = 20;

/** Joins the parts of the same transactions. Returns the oldest ones first, and the number of all. */
export function mergeTransactions(parts: Iterable<ReportedTransaction>): {
  readonly open: ReportedTransaction[];
  readonly total: number;
} {
  const byName = new Map<string, ReportedTransaction>();
  for (const part of parts) {
    const known = byName.get(transactionName(part));
    byName.set(transactionName(part), known === undefined ? part : join(known, part));
  }
  return {
    open: [...byName.values()].sort((a, b) => b.openMs - a.openMs).slice(0, transactionLimits.listed),
    total: byName.size,
  };
}

const join = (a: ReportedTransaction, b: ReportedTransaction): ReportedTransaction => ({
  ...a,
  openMs: Math.max(a.openMs, b.openMs),
  records: a.records + b.records,
  partitionCount: a.partitionCount + b.partitionCount,
  partitions: [...a.partitions, ...b.partitions].slice(0, PARTITIONS_NAMED_MAX),
});
