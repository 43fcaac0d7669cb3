import { countdown, ownCall } from "../../../base/call-context.js";
import { QuireError, toRefusal } from "../../../base/errors.js";
import { features, supports } from "../../../base/feature-level.js";
import { isTopicName } from "../../../base/names.js";
import { findWaits } from "../../../server/routing/find-waits.js";
import { listOffsets } from "../../../server/routing/list-offsets.js";
import { confirmTopic } from "../../../server/routing/newest-topic.js";
import type { GrowthRequests } from "../state/groups/child-waits.js";
import type { KafkaRouting } from "./kafka-routing.js";

/** A rebalance may wait for three requests, and the shortest session lasts 6 seconds. */
const REQUEST_MS_MAX = 1_500;

export function growthRequests(routing: KafkaRouting): GrowthRequests {
  const call = () => ownCall(countdown(routing.clock, REQUEST_MS_MAX));
  return {
    get canHoldFetches() {
      return supports(routing.view, features.heldFetches);
    },
    findFetches: routing.fetchCalls.findFetches,
    async findWaits(children, offsetOf) {
      const waits = await findWaits(routing, children, { offsetOf }, call());
      return waits.map((wait) => {
        if (wait === undefined) return undefined;
        const { hasOffset: _, ...plain } = wait;
        return plain;
      });
    },
    async firstOffsets(partitions) {
      const position = { kind: "earliest" } as const;
      const queries = partitions.map(({ topic, partition }) => ({ topic, partition, position }));
      const listed = await listOffsets(routing, queries, call()).catch(toRefusal);
      return listed instanceof QuireError
        ? []
        : listed.map((each) => (each instanceof QuireError ? undefined : each.offset));
    },
    async catchUp(topic) {
      if (!supports(routing.view, features.growth) || !isTopicName(topic)) return true;
      return (await confirmTopic(routing, topic, call()).catch(toRefusal)) === undefined;
    },
  };
}
