/** Loads, starts and stops the listeners of the table in config/listeners.ts. */
import { resolve } from "node:path";
import type { PublicServer } from "../api/server.js";
import { hostNameOf } from "../base/address.js";
import { assert } from "../base/assert.js";
import type { ReplicaManager } from "../core/replica/replica-ports.js";
import { AMQP_MANAGEMENT, listeners, type ProtocolName } from "../server/config/listeners.js";
import type { ClientGuards } from "../server/listener/client-guards.js";
import { ClientSession } from "../server/listener/client-session.js";
import type { Listener, ListenerParts, OpenSession } from "../server/listener/listener.js";
import { SocketServer } from "../server/listener/socket-server.js";
import type { Routing } from "../server/routing/routing.js";
import type { BrokerContext } from "./broker-context.js";
import type { BrokerStatistics } from "./create-statistics.js";
import { release } from "./release.js";
import { topicDefaultsOf } from "./topic-defaults.js";

interface BrokerParts {
  readonly routing: Routing;
  readonly replicas: Pick<ReplicaManager, "get">;
  readonly statistics: BrokerStatistics;
  readonly guards: ClientGuards;
  readonly clientServer: Pick<PublicServer, "connections">;
}

/** Imports its protocol with `import()`, so that a broker loads the code only of the listeners that are on. */
type CreateListener = (parts: ListenerParts, context: BrokerContext, broker: BrokerParts) => Promise<Listener>;

const creators: Readonly<Record<ProtocolName, CreateListener>> = {
  kafka: createKafkaListener,
  amqp: createAmqpListener,
  mqtt: createMqttListener,
  rocketmq: createRocketmqListener,
};

/** The listeners of one broker that are on. */
export class Listeners {
  readonly #started = new Map<string, Listener>();

  /** After a failure, `stop` stops the listeners that have started. @throws QuireError INVALID_SETTING if an address is not available */
  async start(context: BrokerContext, broker: BrokerParts): Promise<void> {
    const { ports, transport, logger, metrics } = context;
    const { routing, guards, clientServer } = broker;
    const { clock, view } = routing;
    const openSession: OpenSession = (options) => new ClientSession(guards, clock, options);
    const { clientTls: tls, protocolGate } = transport;
    const sockets = new SocketServer({ listenSockets: ports.listenSockets, tls, protocolGate, view, openSession, clock, logger, metrics });
    metrics.gauge("quire_connections", (report) => {
      report(clientServer.connections, { protocol: "grpc" });
      for (const [protocol, { connections = 0 }] of new Map([...this.#started, ...sockets.listeners])) report(connections, { protocol });
    });
    for (const addresses of context.listeners) {
      const { name } = addresses;
      const row = listeners.find((each) => each.name === name);
      assert(row !== undefined, "a listener has a row in the table");
      const parts = { port: { ...row, ...addresses }, routing, logger: logger.child({ part: name }), metrics, sockets, openSession };
      const listener = await creators[name](parts, context, broker);
      context.heldPorts.release(addresses.listen);
      await this.#start(name, listener);
    }
    if (context.config.amqp.managementListen !== "off") await this.#start(AMQP_MANAGEMENT.name, await createAmqpManagement(sockets, context, broker));
  }

  async stop(graceMs: number): Promise<void> {
    await Promise.all([...this.#started.values()].map((listener) => listener.stop(graceMs)));
  }

  async #start(name: string, listener: Listener): Promise<void> {
    await listener.start();
    this.#started.set(name, listener);
  }
}

async function createKafkaListener(parts: ListenerParts, { config }: BrokerContext, { replicas, statistics }: BrokerParts): Promise<Listener> {
  const { KafkaListener } = await import("../protocols/kafka/listener/server/listener.js");
  return new KafkaListener({
    ...parts,
    statistics: statistics.cluster,
    settings: {
      recordBytesMax: config.produce.recordBytesMax,
      batchBytesMax: config.produce.batchBytesMax,
      autoCreateTopics: config.kafka.autoCreateTopics,
      defaultPartitions: config.kafka.defaultPartitions,
      topicDefaults: topicDefaultsOf(config),
      localRetentionMs: config.topics.localRetentionMs,
      hasStore: config.tiering.store !== "",
      dataFolder: resolve(config.dataFolder),
      described: {
        listen: config.kafka.listen,
        hasTls: config.tls.certFile !== "",
        hasLogins: config.auth.mode !== "off",
        retentionCheckMs: config.retention.checkMs,
        groupExpireMs: config.groups.expireMs,
        producerExpireMs: config.producers.expireMs,
        initialRebalanceDelayMs: config.kafka.initialRebalanceDelayMs,
        sessionTimeoutMs: config.kafka.sessionTimeoutMs,
      },
    },
    logBytesOf: (replicaSetId) => replicas.get(replicaSetId)?.log.bytes,
  });
}

async function createAmqpListener(parts: ListenerParts, { config }: BrokerContext): Promise<Listener> {
  const { AmqpListener } = await import("../protocols/amqp/listener/amqp-listener.js");
  return new AmqpListener({ ...parts, settings: config.amqp });
}

async function createMqttListener({ port, sockets, routing }: ListenerParts, { config }: BrokerContext): Promise<Listener> {
  const { mqttListener } = await import("../protocols/mqtt/listener/mqtt-listener.js");
  const hosts = [port.advertise, config.advertise, ...config.http.hosts].map(hostNameOf);
  return mqttListener({
    port: { ...port, fleet: config.mqtt },
    sockets,
    hosts,
    settings: config.mqtt,
    sessions: routing.mqtt.sessions,
    clock: routing.clock,
    random: routing.random,
  });
}

async function createRocketmqListener(parts: ListenerParts, { config, transport }: BrokerContext, { guards }: BrokerParts): Promise<Listener> {
  const { rocketmqListener } = await import("../protocols/rocketmq/listener/rocketmq-listener.js");
  const limits = { streamsMax: config.streams.perBrokerMax, unaryCallsMax: config.streams.perBrokerMax };
  const settings = { ...config.rocketmq, recordBytesMax: config.produce.recordBytesMax };
  return rocketmqListener({ ...parts, guards, limits, createServer: transport.listenerServer(parts.port.name) }, settings);
}

async function createAmqpManagement(sockets: SocketServer, context: BrokerContext, { routing, statistics, guards }: BrokerParts): Promise<Listener> {
  const { createManagementListener } = await import("../protocols/amqp/listener/management/management-listener.js");
  const { amqp, http, advertise } = context.config;
  const listen = amqp.managementListen;
  return createManagementListener({
    port: { ...AMQP_MANAGEMENT, listen, advertise: listen },
    ports: [...context.listeners.filter(({ name }) => name === "amqp"), { name: "http", listen }],
    hosts: [listen, advertise, amqp.advertise, ...http.hosts].map(hostNameOf),
    about: { product: amqp.product, version: amqp.version, release },
    ...{ sockets, routing, statistics: statistics.cluster, connections: guards.connections },
  });
}
