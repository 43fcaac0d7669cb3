import { resolve } from "node:path";
import type { KafkaListener } from "../protocols/kafka/server/listener.js";
import type { ReplicaManager } from "../replica/replica-ports.js";
import type { Routing } from "../routing/routing.js";
import type { BrokerContext } from "./broker-context.js";
import type { ClientGuards } from "./create-client-guards.js";
import type { BrokerStatistics } from "./create-statistics.js";
import { topicDefaultsOf } from "./topic-defaults.js";

interface KafkaListenerParts {
  readonly routing: Routing;
  readonly replicas: Pick<ReplicaManager, "get">;
  readonly statistics: BrokerStatistics;
  readonly guards: ClientGuards;
}

/** Returns undefined if `kafka.listen` is off. The code of the listener is then not loaded. @throws QuireError INVALID_SETTING */
export async function startKafkaListener(
  context: BrokerContext,
  { routing, replicas, statistics, guards }: KafkaListenerParts,
): Promise<KafkaListener | undefined> {
  const { kafka, config, transport, logger, metrics, audit } = context;
  if (kafka === undefined) return undefined;
  const { KafkaListener } = await import("../protocols/kafka/server/listener.js");
  const { logins, quotas } = guards;
  const { mode, allowPlaintext, administrators } = config.auth;
  const listener = new KafkaListener({
    ...kafka,
    routing,
    statistics: statistics.cluster,
    settings: {
      recordBytesMax: config.produce.recordBytesMax,
      batchBytesMax: config.produce.batchBytesMax,
      autoCreateTopics: config.kafka.autoCreateTopics,
      topicDefaults: topicDefaultsOf(config),
      dataFolder: resolve(config.dataFolder),
      allowPlaintext,
    },
    logBytesOf: (replicaSetId) => replicas.get(replicaSetId)?.log.bytes,
    tls: transport.clientTls,
    loginPolicy: logins && { logins, isRequired: mode === "required", allowPlaintext, administrators },
    quotas,
    audit,
    logger: logger.child({ part: "kafka" }),
    metrics,
  });
  await listener.start();
  return listener;
}
