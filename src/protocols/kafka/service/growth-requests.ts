import { countdown, ownCall } from "../../../base/call-context.ts";
import { QuireError, toRefusal } from "../../../base/errors.ts";
import { isTopicName } from "../../../base/names.ts";
import { findWaits } from "../../../server/routing/find-waits.ts";
import { listOffsets } from "../../../server/routing/list-offsets.ts";
import { confirmTopic } from "../../../server/routing/newest-topic.ts";
import type { GrowthRequests } from "../state/groups/child-waits.ts";
import type { KafkaRouting } from "./kafka-routing.ts";

/** A rebalance may wait for three requests, and the shortest session lasts 6 seconds. */
const REQUEST_MS_MAX = 1_500;

export function growthRequests(routing: KafkaRouting): GrowthRequests {
  const call = () => ownCall(countdown(routing.clock, REQUEST_MS_MAX));
  return {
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
      if (!isTopicName(topic)) return true;
      return (await confirmTopic(routing, topic, call()).catch(toRefusal)) === undefined;
    },
  };
}
