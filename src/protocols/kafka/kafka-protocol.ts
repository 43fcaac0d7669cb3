import { resolve } from "node:path";
import { displayName } from "../../base/topics/display-name.ts";
import type { Listener, ListenerParts } from "../../server/listener/listener.ts";
import type { Host, Protocol } from "../protocol.ts";
import type { KafkaListener } from "./listener/server/listener.ts";
import { kafkaConfig } from "./model/kafka-settings.ts";
import { askLags } from "./service/ask-lags.ts";
import { defineFetchCalls } from "./service/fetch-calls.ts";
import { defineKafkaCalls } from "./service/group-requests.ts";
import { growthRequests } from "./service/growth-requests.ts";
import {
  deleteKafkaGroup,
  describeKafkaGroup,
  listKafkaGroups,
  resetKafkaOffsets,
} from "./service/kafka-group-admin.ts";
import { KafkaGroupLags } from "./service/kafka-group-lags.ts";
import { addKafkaLagGauges } from "./service/kafka-lag-gauges.ts";
import type { KafkaRouting } from "./service/kafka-routing.ts";
import { LocalKafkaGroups } from "./state/groups/local-kafka-groups.ts";

export const kafkaProtocol: Protocol = {
  name: "kafka",
  start(host) {
    const { config, statistics, metrics } = host;
    const routing: KafkaRouting = {
      ...host.routing,
      kafkaCalls: defineKafkaCalls(host.routing),
      fetchCalls: defineFetchCalls(host.routing),
    };
    const { dataPlane, view, clock } = routing;
    const { initialRebalanceDelayMs, sessionTimeoutMs } = kafkaConfig(config);
    const settings = { initialRebalanceDelayMs, sessionTimeoutMs, offsetsRetentionMs: config.groups.expireMs };
    const groups = dataPlane.parts.add(
      new LocalKafkaGroups({ ...host.leaderServices, settings, growth: growthRequests(routing) }),
    );
    const lane = routing.scheduler.background("statistics");
    const lags = new KafkaGroupLags({ groups, view, lagsAt: (offsets) => askLags(routing, offsets), clock, lane });
    // Reading the broker's report starts the next measurement.
    addKafkaLagGauges(metrics, () => statistics.own.latest() && lags.latest, clock);
    const siblings: KafkaListener[] = [];
    return {
      listen: (parts) => listen(host, routing, { ...parts, siblings }),
      names: {
        ofQueue: ({ name, isShare }) => isShare && displayName({ kind: "Kafka share group", name, protocol: "kafka" }),
      },
      kafkaGroups: {
        list: (...call) => listKafkaGroups(routing, ...call),
        describe: (...call) => describeKafkaGroup(routing, ...call),
        delete: (...call) => deleteKafkaGroup(routing, ...call),
        resetOffsets: (...call) => resetKafkaOffsets(routing, ...call),
      },
      report: async () => ({ kafkaGroups: (await lags.measure()).groups }),
    };
  },
};

async function listen(
  { config, topicDefaults, replicas, statistics }: Host,
  routing: KafkaRouting,
  parts: ListenerParts & { readonly siblings: KafkaListener[] },
): Promise<Listener> {
  const server = await import("./listener/server/listener.ts");
  const kafka = kafkaConfig(config);
  const own = parts.port.security;
  return new server.KafkaListener({
    ...parts,
    routing,
    statistics: statistics.cluster,
    settings: {
      recordBytesMax: config.produce.recordBytesMax,
      batchBytesMax: config.produce.batchBytesMax,
      autoCreateTopics: kafka.autoCreateTopics,
      requiresLogins: config.auth.mode === "required",
      defaultPartitions: kafka.defaultPartitions,
      topicDefaults,
      localRetentionMs: config.topics.localRetentionMs,
      hasStore: config.tiering.store !== "",
      dataFolder: resolve(config.dataFolder),
      described: {
        listen: own === undefined ? kafka.listen : parts.port.listen,
        hasTls: own?.tls !== "off" && (own?.certFile || config.tls.certFile) !== "",
        hasLogins: own?.login !== "anonymous" && config.auth.mode !== "off",
        retentionCheckMs: config.retention.checkMs,
        groupExpireMs: config.groups.expireMs,
        producerExpireMs: config.producers.expireMs,
        initialRebalanceDelayMs: kafka.initialRebalanceDelayMs,
        sessionTimeoutMs: kafka.sessionTimeoutMs,
      },
    },
    logBytesOf: (id) => replicas.get(id)?.log.bytes ?? replicas.parked?.get(id)?.parking.logBytes,
  });
}
