import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** The folders of features. Consensus, replicas, links and clients compare the terms of other brokers. */
const FOLDERS = ["src/core/broker", "src/core/cluster", "src/protocols", "src/server", "src/node"];

/** These compare terms that they have read or received, and keep no state of this broker's leadership with them. */
const TERMS_OF_OTHERS: Readonly<Record<string, string>> = {
  "src/core/broker/backup/details/details-cursor.ts": "the term in a client's cursor",
  "src/core/broker/compaction/fragments.ts": "the terms of entries",
  "src/core/broker/compaction/pass-state.ts": "the terms of entries",
  "src/core/broker/partition/served-partitions.ts": "two hints about the leader",
  "src/core/broker/queues/dispatch/reclaimable.ts": "the term in a lease id",
  "src/core/broker/queues/limit-allocator.ts": "the terms in the reports of partitions",
  "src/core/broker/queues/receipts/answer-receipt.ts": "the term in a lease id",
  "src/core/broker/queues/state/group-steps.ts": "the term in a lease id",
  "src/core/broker/queues/tenants/tenant-allocator.ts": "the terms in the reports of partitions",
  "src/core/broker/read/read-metrics.ts": "the term of an entry",
  "src/core/broker/write/admit-batch.ts": "the term in a request",
  "src/core/cluster/completeness-judge.ts": "the terms in the reports of brokers",
  "src/core/cluster/leader-table.ts": "the terms that leaders announce",
  "src/core/cluster/own-leaderships.ts": "the terms that this broker has announced",
  "src/node/rollback-guard.ts": "whether a replica has never had a term",
  "src/protocols/amqp/service/temporary/names/name-grants.ts": "the term in a claim",
  "src/protocols/amqp/service/temporary/names/name-leases.ts": "the terms in the controller's answers",
  "src/server/routing/streams/follow/leader-read.ts": "the term of another leader",
  "src/server/routing/streams/write/write-queue.ts": "the term of another leader",
  "src/server/verification/entry-copies.ts": "the terms of entries",
  "src/server/parking/parker.ts": "the term in a row",
  "src/server/parking/unparker.ts": "the terms in the rows of two members",
};

const TERM = String.raw`(?:\bterm|[a-z]Term)\b`;
const OPERATOR = " (?:===|!==|<=?|>=?) ";
const COMPARISON = new RegExp(String.raw`${TERM}${OPERATOR}(?!undefined)|${OPERATOR}[\w#?.]*${TERM}(?![(.])`);

/** Returns the numbers of the lines that compare a term, from 1. */
export const termComparisons = (code: string): number[] =>
  code.split("\n").flatMap((line, at) => (!/^\s*(\/\/|\/?\*)/.test(line) && COMPARISON.test(line) ? at + 1 : []));

/** Returns a message for each comparison of terms in a feature, and for each exception that is no longer needed. */
export function checkTerms(): string[] {
  return FOLDERS.flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: "utf8" })
      .filter((file) => file.endsWith(".ts") && !file.includes("generated"))
      .map((file) => join(folder, file)),
  ).flatMap((file) => {
    const lines = termComparisons(readFileSync(file, "utf8"));
    if (!Object.hasOwn(TERMS_OF_OTHERS, file))
      return lines.map((line) => `${file}:${line}: do not compare terms; keep the state in replica.leadership`);
    return lines.length > 0 ? [] : `${file} compares no terms; remove it from scripts/lint/check-terms.ts`;
  });
}
