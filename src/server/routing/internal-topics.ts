/** Creates the topics of coordinators at their first use. */

import type { CallContext } from "../../base/call-context.js";
import { QuireError } from "../../base/errors.js";
import { MIB } from "../../base/limits.js";
import { metadataBehind } from "../../base/refusals.js";
import {
  COORDINATOR_PARTITIONS,
  COORDINATOR_TOPIC,
  KAFKA_GROUPS_PARTITIONS,
  KAFKA_GROUPS_TOPIC,
  MQTT_PARTITIONS,
  MQTT_TOPIC,
} from "../../base/topics/coordinator-topic.js";
import { countMachines } from "../../core/cluster/failure-domains.js";
import { isLost } from "../../core/cluster/lost-broker.js";
import { awaitView } from "./await-view.js";
import type { Routing } from "./routing.js";

/** The maximum time that a request waits until this broker knows the new topic. */
const VISIBLE_MS_MAX = 2_000;
/** Segments without records are deleted after each snapshot, so small ones keep the logs short. */
const SETTINGS = { retentionMs: 0, retentionBytes: 0, segmentBytes: 8 * MIB, flush: "batch" } as const;

/** The topics, by the kind of the request that asks the controller to create them. */
const TOPICS = {
  "create-coordinators": { name: COORDINATOR_TOPIC, partitions: COORDINATOR_PARTITIONS },
  "create-group-coordinators": { name: KAFKA_GROUPS_TOPIC, partitions: KAFKA_GROUPS_PARTITIONS },
  "create-mqtt-coordinators": { name: MQTT_TOPIC, partitions: MQTT_PARTITIONS },
} as const;

/** The caller checks the feature level. @throws QuireError NOT_READY, and the errors of creating a topic */
export async function ensureInternalTopic(routing: Routing, kind: keyof typeof TOPICS, context: CallContext): Promise<void> {
  const { view, forwarder } = routing;
  const { name } = TOPICS[kind];
  const exists = (): boolean => view.topic(name) !== undefined;
  if (exists()) return;
  await forwarder.run<unknown>(context, {
    to: "controller",
    writes: false,
    local: () => createInternalTopic(routing, kind),
    remote: (broker) => broker.askTransactions({ kind }),
  });
  if (!exists()) await awaitView(routing, Math.min(VISIBLE_MS_MAX, context.remainingMs() * 0.9), context.signal, exists);
  if (!exists()) throw metadataBehind(view.self, name);
}

/** Must be called on the controller. A cluster of five machines or more gets five replicas, so that coordinators survive as much as its best topics. */
export async function createInternalTopic({ view, admin }: Routing, kind: keyof typeof TOPICS): Promise<null> {
  const machines = countMachines(view.brokers().filter((broker) => broker.state !== "leaving" && !isLost(broker)));
  try {
    await admin.createTopic({ ...TOPICS[kind], replicas: machines >= 5 ? 5 : Math.min(3, machines), settings: SETTINGS });
  } catch (thrown) {
    if (!(thrown instanceof QuireError && thrown.reason === "TOPIC_ALREADY_EXISTS")) throw thrown;
  }
  return null;
}
