import type { Routing } from "../../../server/routing/routing.js";
import type { IdSource } from "../../../server/routing/transactions/transaction-steps.js";
import { queueRulesOf, queueTypeOf } from "../model/queue-rules.js";
import type { AmqpView } from "../state/amqp-info.js";
import { AmqpTransactions } from "./amqp-transactions.js";
import type { StoredTopology, TemporaryQueues } from "./temporary/temporary-port.js";
import { createTemporaryQueues } from "./temporary/temporary-queues.js";
import { LeaseHolders } from "./topology/lease-holders.js";
import { LocalTopology } from "./topology/local-topology.js";
import type { Topology } from "./topology-port.js";

/** The part of routing for AMQP. Every broker has it, because any broker may lead a queue or be the controller. */
export interface AmqpRouting {
  readonly topology: Topology;
  readonly leaseHolders: LeaseHolders;
  readonly temporary: TemporaryQueues;
  readonly transactions: AmqpTransactions;
}

export function createAmqpRouting(routing: Routing, producerIds: IdSource): AmqpRouting {
  const temporary = createTemporaryQueues(routing, storedTopologyOf(routing.view.amqp));
  return {
    topology: new LocalTopology(routing, temporary),
    leaseHolders: new LeaseHolders(routing),
    temporary,
    transactions: new AmqpTransactions(routing, producerIds),
  };
}

const storedTopologyOf = (view: AmqpView): StoredTopology => ({
  hasVhost: (vhost) => view.hasVhost(vhost),
  hasStoredQueue: (at) => view.queue(at) !== undefined,
  isExchangeDeleted: (id) => view.isExchangeDeleted(id),
  rulesOf: (spec) => queueRulesOf(spec.arguments, view.policyFor(queueTypeOf(spec.arguments), spec)),
  watch: (watcher) =>
    view.watch((changes) => {
      for (const change of changes) if (change.kind === "exchange" && change.isDeleted) watcher.exchangeDeleted(change.exchange.id);
      if (changes.some(({ kind }) => kind === "all" || kind === "vhost" || kind === "policies")) watcher.changed();
    }),
});
