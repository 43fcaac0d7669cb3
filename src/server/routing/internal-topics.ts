/** Creates the topics of coordinators at their first use. */

import type { CallContext } from "../../base/call-context.ts";
import { QuireError } from "../../base/errors.ts";
import { MIB } from "../../base/limits.ts";
import { metadataBehind } from "../../base/refusals.ts";
import { countMachines } from "../../core/cluster/failure-domains.ts";
import { isLost } from "../../core/cluster/lost-broker.ts";
import { awaitView } from "./await-view.ts";
import type { Routing } from "./routing.ts";

/** The maximum time that a request waits until this broker knows the new topic. */
const VISIBLE_MS_MAX = 2_000;
/** Segments without records are deleted after each snapshot, so small ones keep the logs short. */
const SETTINGS = { retentionMs: 0, retentionBytes: 0, segmentBytes: 8 * MIB, flush: "batch" } as const;

export interface InternalTopic {
  readonly name: string;
  readonly partitions: number;
}

/**
 * Resolves when this broker knows the topic.
 *
 * @throws QuireError NOT_READY, and the errors of creating a topic
 */
export type EnsureTopic = (context: CallContext) => Promise<void>;

/** `kind` names the request that asks the controller to create the topic. */
export function defineInternalTopic(
  routing: Routing,
  { kind, ...topic }: InternalTopic & { readonly kind: string },
): EnsureTopic {
  const { view, peers } = routing;
  const answer = (): Promise<void> => createInternalTopic(routing, topic);
  const create = peers.define({
    kind,
    rpc: "transactions",
    to: "controller",
    writes: false,
    needs: () => [],
    answer,
  });
  const exists = (): boolean => view.topic(topic.name) !== undefined;
  return async (context) => {
    if (exists()) return;
    await create({}, context);
    if (!exists())
      await awaitView(routing, Math.min(VISIBLE_MS_MAX, context.remainingMs() * 0.9), context.signal, exists);
    if (!exists()) throw metadataBehind(view.self, topic.name);
  };
}

/**
 * Must be called on the controller. A cluster of five machines or more gets five replicas, so that coordinators survive
 * as much as its best topics.
 */
export async function createInternalTopic({ view, admin }: Routing, topic: InternalTopic): Promise<void> {
  const machines = countMachines(view.brokers().filter((broker) => broker.state !== "leaving" && !isLost(broker)));
  try {
    await admin.createTopic({ ...topic, replicas: machines >= 5 ? 5 : Math.min(3, machines), settings: SETTINGS });
  } catch (thrown) {
    if (!(thrown instanceof QuireError && thrown.reason === "TOPIC_ALREADY_EXISTS")) throw thrown;
  }
}
