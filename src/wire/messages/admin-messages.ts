/** The growths of quire/v1/admin.proto, quire/v1/cluster.proto and quire/v1/replica.proto. */

import type { Growth } from "../../base/topics/growth.ts";
import type { GrowthMessage } from "../generated/messages.ts";

const NOT_RECORDED = -1;

export const growthMessages = (growths: readonly Growth[] = []): GrowthMessage[] =>
  growths.map(({ from, to, fences }) => ({
    fromPartitions: from,
    toPartitions: to,
    fences: fences.map((fence) => fence ?? NOT_RECORDED),
  }));

/** Returns the field `growths` of a topic, which is absent if the topic has none. */
export function growthsFrom(messages: readonly GrowthMessage[] = []): { readonly growths?: readonly Growth[] } {
  if (messages.length === 0) return {};
  const growths = messages.map(({ fromPartitions, toPartitions, fences }) => ({
    from: fromPartitions,
    to: toPartitions,
    fences: fences.map((fence) => (fence === NOT_RECORDED ? null : fence)),
  }));
  return { growths };
}
