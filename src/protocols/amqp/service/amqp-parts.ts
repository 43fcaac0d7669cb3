import type { Logger } from "../../../base/ports.ts";
import { queueRulesOf, queueTypeOf } from "../model/queue-rules.ts";
import type { AmqpView } from "../state/amqp-info.ts";
import { amqpOf } from "../state/local-amqp.ts";
import type { AmqpParts, AmqpRouting } from "./amqp-routing.ts";
import { AmqpTransactions } from "./amqp-transactions.ts";
import { IgnoredSettings } from "./ignored-settings.ts";
import { createRabbitmqCounters } from "./rabbitmq-counters.ts";
import type { StoredTopology } from "./temporary/temporary-port.ts";
import { createTemporaryQueues } from "./temporary/temporary-queues.ts";
import { defineAmqpCalls } from "./topology/amqp-calls.ts";
import { LocalTopology } from "./topology/local-topology.ts";
import { UsageLimits } from "./usage-limits.ts";

export function createAmqpParts(routing: AmqpRouting, logger: Logger): AmqpParts {
  const temporary = createTemporaryQueues(routing, storedTopologyOf(amqpOf(routing.view)));
  return {
    topology: new LocalTopology(routing, temporary),
    calls: defineAmqpCalls(routing),
    temporary,
    limits: new UsageLimits(routing),
    transactions: new AmqpTransactions(routing, routing.ownProducerIds),
    ignored: new IgnoredSettings(logger),
    counters: routing.amqpConfig.rabbitmqMetrics ? createRabbitmqCounters(routing.brokerMetrics) : undefined,
  };
}

const storedTopologyOf = (view: AmqpView): StoredTopology => ({
  hasVhost: (vhost) => view.hasVhost(vhost),
  hasStoredQueue: (at) => view.queue(at) !== undefined,
  isExchangeDeleted: (id) => view.isExchangeDeleted(id),
  rulesOf: (spec) => queueRulesOf(spec.arguments, view.policyFor(queueTypeOf(spec.arguments), spec)),
  watch: (watcher) =>
    view.watch((changes) => {
      for (const change of changes)
        if (change.kind === "exchange" && change.isDeleted) watcher.exchangeDeleted(change.exchange.id);
      if (changes.some(({ kind }) => kind === "all" || kind === "vhost" || kind === "policies")) watcher.changed();
    }),
});
