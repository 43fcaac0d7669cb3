/** The requests about transactions that brokers send each other. */

import type { Permission } from "../../../base/access/access.ts";
import { unreachable } from "../../../base/assert.ts";
import { COORDINATOR_PARTITIONS, COORDINATOR_TOPIC } from "../../../base/topics/coordinator-topic.ts";
import type { TransactionRequest } from "../../../core/broker/transactions/transactions-port.ts";
import { defineInternalTopic } from "../internal-topics.ts";
import { asProducer, brokersOnly, type Lookup, onCluster, onQueue, queueOf } from "../needs.ts";
import type { Routing } from "../routing.ts";

export type TransactionCalls = ReturnType<typeof defineTransactionCalls>;

/** The number of requests in one call. With 1,000 jobs in each, they still fit into a message between brokers. */
export const REQUESTS_PER_CALL = 250;

export function defineTransactionCalls(routing: Routing) {
  const { peers, transactions } = routing;
  // Every request can be repeated.
  const shared = { rpc: "transactions", writes: false } as const;
  return {
    partitions: peers.defineForPartitions<TransactionRequest, unknown>({
      kind: "partitions",
      ...shared,
      requestsPerCall: () => REQUESTS_PER_CALL,
      needs: (request) => toAskLeader(request, routing),
      answer: (request) => transactions.answer(request),
    }),
    /** A broker reports the partitions that it leads. */
    report: peers.defineForBrokers({
      kind: "report",
      ...shared,
      needs: () => [onCluster("describe")],
      answer: () => transactions.report(),
    }),
    ensureCoordinators: defineInternalTopic(routing, {
      kind: "create-coordinators",
      name: COORDINATOR_TOPIC,
      partitions: COORDINATOR_PARTITIONS,
    }),
  };
}

function toAskLeader(request: TransactionRequest, lookup: Lookup): Permission[] {
  switch (request.kind) {
    case "register":
      return asProducer(lookup, request.named?.producerId ?? 0);
    case "fence":
      return asProducer(lookup, request.producerId);
    case "end":
      // The coordinator compares the user with the owner of the producer.
      return [];
    case "describe":
      return [onCluster("describe")];
    case "pause":
    case "resume":
      return [onCluster("alter")];
    case "hold-offset":
      return onQueue("read", request);
    case "hold-jobs":
      return onQueue("read", queueOf(lookup, request.group));
    case "admit":
    case "outcome":
    case "marker":
      return brokersOnly();
    default:
      return unreachable(request);
  }
}
