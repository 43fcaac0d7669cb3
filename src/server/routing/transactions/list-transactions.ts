import type { CallContext } from "../../../base/call-context.ts";
import { QuireError } from "../../../base/errors.ts";
import type { NodeId } from "../../../base/ids.ts";
import { coordinatorOf } from "../../../base/topics/coordinator-topic.ts";
import { mergeTransactions } from "../../../core/broker/transactions/merge-transactions.ts";
import type {
  Registration,
  ReportedTransaction,
  TransactionReport,
} from "../../../core/broker/transactions/transactions-port.ts";
import type { Routing } from "../routing.ts";
import { checkReady } from "../topics.ts";
import { askLeaders } from "./ask-leaders.ts";

export interface ListedTransactions extends TransactionReport {
  readonly open: readonly (ReportedTransaction & Pick<Registration, "description" | "timeoutMs">)[];
  readonly unreportedBrokers: readonly NodeId[];
}

/** A broker that has not answered within this time counts as missing. */
const REPORT_MS_MAX = 1_000;
const UNDESCRIBED = { description: "", timeoutMs: 0 };

/** Asks all brokers for their open transactions, and the coordinators for the descriptions of their producers. */
export async function listTransactions(routing: Routing, context: CallContext): Promise<ListedTransactions> {
  const { view } = routing;
  checkReady(view);
  const soon: CallContext = { ...context, remainingMs: () => Math.min(REPORT_MS_MAX, context.remainingMs() * 0.4) };
  const brokers = view.brokers().map(({ nodeId }) => nodeId);
  const answers = await Promise.all(
    brokers.map((nodeId) => routing.transactionCalls.report(nodeId, {}, soon).catch(() => undefined)),
  );
  const reports = answers.filter((report) => report !== undefined);
  const { open, total } = mergeTransactions(reports.flatMap((report) => report.open));
  const questions = open.map(
    ({ producerId }) => ({ kind: "describe", ...coordinatorOf(producerId), producerId }) as const,
  );
  const producers = await Promise.all(askLeaders(routing, questions, soon));
  const highest = (figure: "total" | "holdMsP50" | "holdMsP99"): number =>
    Math.max(0, ...reports.map((report) => report[figure]));
  return {
    open: open.map((transaction, at) => ({
      ...transaction,
      ...((producers[at] instanceof QuireError ? null : producers[at]) ?? UNDESCRIBED),
    })),
    total: Math.max(total, highest("total")),
    unreportedBrokers: brokers.filter((_, at) => answers[at] === undefined),
    recentlyEnded: reports.reduce((sum, { recentlyEnded }) => sum + recentlyEnded, 0),
    holdMsP50: highest("holdMsP50"),
    holdMsP99: highest("holdMsP99"),
  };
}
