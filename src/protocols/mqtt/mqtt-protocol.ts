import { withParts } from "../../api/method-row.ts";
import { hostNameOf } from "../../base/address.ts";
import { QuireError } from "../../base/errors.ts";
import type { Listener, ListenerParts } from "../../server/listener/listener.ts";
import type { JoinExchange } from "../../server/routing/crossing.ts";
import type { Host, Protocol } from "../protocol.ts";
import { mqttConfig } from "./model/mqtt-settings.ts";
import { ExchangeLink } from "./service/crossing/exchange-link.ts";
import { LocalSubscribers } from "./service/crossing/local-subscribers.ts";
import { FormerExpiry } from "./service/mappings/former-expiry.ts";
import { mqttMethods } from "./service/mqtt-methods.ts";
import { addMqttMetrics } from "./service/mqtt-metrics.ts";
import { MqttParts } from "./service/mqtt-parts.ts";
import { mqttProblems } from "./service/mqtt-problems.ts";
import type { MqttRouting } from "./service/mqtt-routing.ts";
import { toDeleteTopic } from "./service/to-delete-topic.ts";
import { MqttSubscribers } from "./state/mappings/mqtt-subscribers.ts";

export const mqttProtocol: Protocol = {
  name: "mqtt",
  start(host) {
    const routing = createMqttRouting(host);
    routing.dataPlane.parts.subscribers = new MqttSubscribers(host.leaderServices);
    addMqttMetrics(host.metrics, routing);
    return {
      routing,
      methods: withParts(routing, mqttMethods),
      listen: (parts) => listen(host, routing, parts),
      meet: ({ joinExchange }) => linkExchange(host, routing, joinExchange),
      startJob: () => new FormerExpiry(routing),
      report: () => ({ mqtt: routing.mqtt.operator.local.report() }),
      problems: mqttProblems,
      toDeleteTopic: (topic) => toDeleteTopic(routing.view, topic),
      stop: () => routing.mqtt.close(),
    };
  },
};

function createMqttRouting({
  routing: core,
  config,
  leaderServices,
  records,
  replicas,
  logger,
}: Host): MqttRouting<MqttParts> {
  const routing: MqttRouting<MqttParts> = {
    ...core,
    get mqtt() {
      return mqtt;
    },
    mqttBroker: {
      config: mqttConfig(config),
      partitions: leaderServices.partitions,
      records,
      retained: leaderServices,
      logger: logger.child({ part: "mqtt" }),
      replicaOf: (id) => replicas.get(id),
    },
  };
  const mqtt = new MqttParts(routing);
  return routing;
}

function linkExchange({ config }: Host, routing: MqttRouting<MqttParts>, join: JoinExchange | undefined): void {
  const { exchange: name, vhost } = mqttConfig(config);
  if (name === "") return;
  if (join === undefined)
    throw new QuireError(
      "INVALID_SETTING",
      "mqtt.exchange is set, but this build has no exchanges; remove the setting",
    );
  routing.mqtt.exchange = new ExchangeLink(routing, join({ vhost, name }, new LocalSubscribers(routing)));
}

async function listen(
  { config, release }: Host,
  routing: MqttRouting<MqttParts>,
  { port, sockets }: ListenerParts,
): Promise<Listener> {
  const { hostSessions, mqttListener } = await import("./listener/mqtt-listener.ts");
  const { clock, random } = routing;
  const settings = mqttConfig(config);
  const hosts = [port.advertise, config.advertise, ...config.http.hosts].map(hostNameOf);
  return mqttListener({
    port: { ...port, fleet: settings },
    sockets,
    hosts,
    settings,
    sessions: hostSessions(routing, { release, intervalMs: settings.sysIntervalMs }),
    clock,
    random,
  });
}
