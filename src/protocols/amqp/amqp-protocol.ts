import { withParts } from "../../api/method-row.ts";
import { hostNameOf } from "../../base/address.ts";
import type { Listener, ManagementParts } from "../../server/listener/listener.ts";
import type { Host, Protocol } from "../protocol.ts";
import { AMQP_MANAGEMENT, amqpConfig } from "./model/amqp-settings.ts";
import { amqpMethods } from "./service/amqp-methods.ts";
import { addAmqpMetrics } from "./service/amqp-metrics.ts";
import { amqpNames } from "./service/amqp-names.ts";
import { createAmqpParts } from "./service/amqp-parts.ts";
import type { AmqpRouting } from "./service/amqp-routing.ts";
import { LocalExchange } from "./service/crossing/local-exchange.ts";
import { SubscribersTarget } from "./service/crossing/subscribers-target.ts";
import { addRabbitmqGauges } from "./service/rabbitmq-gauges.ts";
import { servedQueues } from "./service/stored/served-queues.ts";
import { amqpAdmin } from "./state/amqp-admin.ts";

export const amqpProtocol: Protocol = {
  name: "amqp",
  start(host) {
    const { config, statistics, metrics } = host;
    const routing = createAmqpRouting(host);
    addAmqpMetrics(metrics, routing, () => statistics.own.latest()?.queues ?? []);
    const facts = {
      release: host.release,
      diskReserveBytes: config.disk.reserveBytes,
      latest: () => statistics.own.latest(),
    };
    if (routing.amqp.counters !== undefined) addRabbitmqGauges(routing, routing.amqp.counters, facts);
    return {
      routing,
      methods: withParts(routing, amqpMethods),
      async listen(parts) {
        const { AmqpListener } = await import("./listener/amqp-listener.ts");
        return new AmqpListener({ ...parts, routing, settings: amqpConfig(config) });
      },
      listenForManagement: (parts) => listenForManagement(host, routing, parts),
      names: amqpNames(routing.view),
      servedQueues: servedQueues(routing),
      joinExchange(exchange, subscribers) {
        routing.amqp.subscribers = new SubscribersTarget(exchange, subscribers);
        return new LocalExchange(routing, exchange);
      },
      stop: () => routing.amqp.temporary.close(),
    };
  },
};

function createAmqpRouting({ routing: core, config, logger }: Host): AmqpRouting {
  const routing: AmqpRouting = {
    ...core,
    get amqp() {
      return amqp;
    },
    amqpAdmin: amqpAdmin(core),
    relay: {
      pipeTo: core.peers.pipe("Relay", (pipe) => amqp.temporary.accept(pipe)),
      electionTimeoutMs: config.timing.electionTimeoutMs,
    },
    amqpConfig: amqpConfig(config),
  };
  const amqp = createAmqpParts(routing, logger);
  return routing;
}

async function listenForManagement(
  host: Host,
  routing: AmqpRouting,
  { ports, sockets, guards }: ManagementParts,
): Promise<Listener | undefined> {
  const { http, advertise } = host.config;
  const amqp = amqpConfig(host.config);
  const listen = amqp.managementListen;
  if (listen === "off") return undefined;
  const { createManagementListener } = await import("./listener/management/management-listener.ts");
  return createManagementListener({
    port: { ...AMQP_MANAGEMENT, listen, advertise: listen },
    ports: [...ports.filter(({ name }) => name === "amqp"), { name: "http", listen }],
    hosts: [listen, advertise, amqp.advertise, ...http.hosts].map(hostNameOf),
    about: { product: amqp.product, version: amqp.version, release: host.release },
    sockets,
    routing,
    statistics: host.statistics.cluster,
    connections: guards.connections,
  });
}
