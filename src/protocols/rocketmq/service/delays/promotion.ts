/** Finds out whether the copy that a mirror has made of a topic is in use. */

import { countdown, ownCall } from "../../../../base/call-context.ts";
import { CopyState } from "../../../../core/broker/copies/state/copy-state.ts";
import type { LeaderServices } from "../../../../core/broker/leader-services.ts";
import { findState } from "../../../../core/broker/partition/partition-state.ts";
import type { TopicInfo, TopicPartition } from "../../../../core/cluster/view.ts";
import { mapSome } from "../../../../server/routing/map-some.ts";
import { brokersOnly } from "../../../../server/routing/needs.ts";
import type { Routing } from "../../../../server/routing/routing.ts";

const ASK_MS_MAX = 2_000;
const PARTITIONS_AT_A_TIME = 16;

/** Whether a producer has written to a copied partition of the topic. A partition that does not answer counts as no. */
export type IsPromoted = (topic: TopicInfo) => Promise<boolean>;

export function definePromotion(routing: Routing, { partitions }: Pick<LeaderServices, "partitions">): IsPromoted {
  const ask = routing.peers.define({
    kind: "is-promoted-copy",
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
