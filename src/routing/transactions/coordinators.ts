/** Creates the topic of the coordinators when a cluster has its first transaction. */
import type { CallContext } from "../../base/call-context.js";
import { COORDINATOR_PARTITIONS, COORDINATOR_TOPIC } from "../../base/coordinator-topic.js";
import { QuireError } from "../../base/errors.js";
import { MIB } from "../../base/limits.js";
import { metadataBehind } from "../../base/refusals.js";
import { awaitView } from "../await-view.js";
import type { Routing } from "../routing.js";

/** The maximum time that a request waits until this broker knows the new topic. */
const VISIBLE_MS_MAX = 2_000;
/** Segments without records are deleted after each snapshot, so small ones keep the logs short. */
const SETTINGS = { retentionMs: 0, retentionBytes: 0, segmentBytes: 8 * MIB, flush: "batch" } as const;

/** @throws QuireError FEATURE_LEVEL_UNSUPPORTED, NOT_READY, and the errors of creating a topic */
export async function ensureCoordinators(routing: Routing, context: CallContext): Promise<void> {
  const { view, forwarder, transactions } = routing;
  const exists = (): boolean => view.topic(COORDINATOR_TOPIC) !== undefined;
  if (exists()) return;
  transactions.checkEnabled();
  await forwarder.run<unknown>(context, {
    to: "controller",
    writes: false,
    local: () => createCoordinators(routing),
    remote: (broker) => broker.askTransactions({ kind: "create-coordinators" }),
  });
  if (!exists()) await awaitView(routing, Math.min(VISIBLE_MS_MAX, context.remainingMs() * 0.9), context.signal, exists);
  if (!exists()) throw metadataBehind(view.self, COORDINATOR_TOPIC);
}

/** Must be called on the controller. A cluster of five brokers or more gets five replicas, so that transactions survive as much as its best topics. */
export async function createCoordinators({ view, admin }: Routing): Promise<null> {
  const brokers = view.brokers().filter(({ state }) => state !== "leaving").length;
  try {
    await admin.createTopic({
      name: COORDINATOR_TOPIC,
      partitions: COORDINATOR_PARTITIONS,
      replicas: brokers >= 5 ? 5 : Math.min(3, brokers),
      settings: SETTINGS,
    });
  } catch (thrown) {
    if (!(thrown instanceof QuireError && thrown.reason === "TOPIC_ALREADY_EXISTS")) throw thrown;
  }
  return null;
}
