/** Loads, starts and stops the listeners of the table in config/listeners.ts. */
import { resolve } from "node:path";
import type { ProtocolName } from "../config/listeners.js";
import type { ReplicaManager } from "../replica/replica-ports.js";
import type { Routing } from "../routing/routing.js";
import type { ListenerAddresses } from "./addresses.js";
import type { BrokerContext } from "./broker-context.js";
import type { ClientGuards } from "./create-client-guards.js";
import type { BrokerStatistics } from "./create-statistics.js";
import { topicDefaultsOf } from "./topic-defaults.js";

interface Listener {
  start(): Promise<void>;
  stop(graceMs: number): Promise<void>;
}

interface BrokerParts {
  readonly routing: Routing;
  readonly replicas: Pick<ReplicaManager, "get">;
  readonly statistics: BrokerStatistics;
  readonly guards: ClientGuards;
}

/** Imports its protocol with `import()`, so that a broker loads the code only of the listeners that are on. */
type CreateListener = (addresses: ListenerAddresses, context: BrokerContext, parts: BrokerParts) => Promise<Listener>;

const creators: Readonly<Record<ProtocolName, CreateListener>> = {
  kafka: createKafkaListener,
};

/** The listeners of one broker that are on. */
export class Listeners {
  readonly #started: Listener[] = [];

  /** After a failure, `stop` stops the listeners that have started. @throws QuireError INVALID_SETTING if an address is not available */
  async start(context: BrokerContext, parts: BrokerParts): Promise<void> {
    for (const addresses of context.listeners) {
      const listener = await creators[addresses.name](addresses, context, parts);
      await listener.start();
      this.#started.push(listener);
    }
  }

  async stop(graceMs: number): Promise<void> {
    await Promise.all(this.#started.map((listener) => listener.stop(graceMs)));
  }
}

async function createKafkaListener(
  { listen, advertise }: ListenerAddresses,
  { config, transport, logger, metrics, audit }: BrokerContext,
  { routing, replicas, statistics, guards }: BrokerParts,
): Promise<Listener> {
  const { KafkaListener } = await import("../protocols/kafka/server/listener.js");
  const { logins, quotas } = guards;
  const { mode, allowPlaintext, administrators } = config.auth;
  return new KafkaListener({
    listen,
    advertise,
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
}
