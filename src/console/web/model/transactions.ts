/** Texts about open transactions, for the console and the command line. */

import type { OpenTransaction, TransactionList } from "../../../client/index.ts";
import { formatCount, plural } from "./format.ts";

const PARTITIONS_NAMED = 3;

/** `orders/0, orders/1, audit/0 and 4 more` */
export function formatPartitions({ partitions, partitionCount }: OpenTransaction): string {
  const sorted = partitions.toSorted((a, b) => a.topic.localeCompare(b.topic, "en") || a.partition - b.partition);
  const named = sorted.slice(0, PARTITIONS_NAMED).map(({ topic, partition }) => `${topic}/${partition}`);
  return `${named.join(", ")}${partitionCount > named.length ? ` and ${formatCount(partitionCount - named.length)} more` : ""}`;
}

/** Says which brokers are missing from the list. Undefined if all have answered. */
export function unreportedText(
  { unreportedBrokers: brokers }: Pick<TransactionList, "unreportedBrokers">,
  missing = "Transactions",
): string | undefined {
  if (brokers.length === 0) return undefined;
  const [subject, leads] = brokers.length === 1 ? ["Broker", "it leads"] : ["Brokers", "they lead"];
  return `${subject} ${brokers.join(", ")} did not answer. ${missing} in the partitions that ${leads} are missing.`;
}

/** Says that the list is cut. Undefined if it is not. */
export const omittedText = ({ open, total }: TransactionList): string | undefined =>
  total > open.length ? `These are the oldest of at least ${plural(total, "open transaction")}.` : undefined;

export const noneOpenText = ({ unreportedBrokers }: TransactionList): string =>
  unreportedBrokers.length === 0 ? "No transaction is open." : "No transaction is open on the brokers that answered.";
