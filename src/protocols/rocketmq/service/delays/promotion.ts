/** Finds out whether the copy that a mirror has made of a topic is in use. */

import { countdown, ownCall } from "../../../../base/call-context.js";
import { features } from "../../../../base/feature-level.js";
import { CopyState } from "../../../../core/broker/copies/state/copy-state.js";
import type { LeaderServices } from "../../../../core/broker/leader-services.js";
import { findState } from "../../../../core/broker/partition/partition-state.js";
import type { TopicInfo, TopicPartition } from "../../../../core/cluster/view.js";
import { mapSome } from "../../../../server/routing/map-some.js";
import { brokersOnly } from "../../../../server/routing/needs.js";
import type { Routing } from "../../../../server/routing/routing.js";

const ASK_MS_MAX = 2_000;
const PARTITIONS_AT_A_TIME = 16;

/** Whether a producer has written to a copied partition of the topic. A partition that does not answer counts as no. */
export type IsPromoted = (topic: TopicInfo) => Promise<boolean>;

export function definePromotion(routing: Routing, { partitions }: Pick<LeaderServices, "partitions">): IsPromoted {
  const ask = routing.peers.define({
    kind: "is-promoted-copy",
    feature: features.remoting,
    to: (at: TopicPartition) => at,
    writes: false,
    needs: () => brokersOnly(),
    async answer(at: TopicPartition) {
      const { replica } = partitions.serving(at);
      const copy = findState(replica, CopyState);
      return copy !== undefined && copy.origins.length > 0 && copy.copiedEnd < replica.highWatermark;
    },
  });
  return async ({ name: topic, assignments }) => {
    const answers = await mapSome(assignments, PARTITIONS_AT_A_TIME, ({ partition }) =>
      ask({ topic, partition }, ownCall(countdown(routing.clock, ASK_MS_MAX))).catch(() => false),
    );
    return answers.includes(true);
  };
}
