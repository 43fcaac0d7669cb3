import { type CallContext, countdown, ownCall } from "../../../base/call-context.ts";
import type { QuireError } from "../../../base/errors.ts";
import type { Offset } from "../../../base/ids.ts";
import { type ShownOffset, shownOffsets } from "../../../server/routing/shown-offsets.ts";
import { askEach, type CommittedAt } from "./group-requests.ts";
import type { KafkaRouting } from "./kafka-routing.ts";

/** The time limit for the answers of the leaders. */
const LAGS_MS_MAX = 2_000;

/** Asks the leaders of the partitions, or their stand-ins, how far behind these offsets are. */
export function askLags(
  routing: KafkaRouting,
  offsets: readonly (CommittedAt & { readonly group: string })[],
  call: CallContext = ownCall(countdown(routing.clock, LAGS_MS_MAX)),
): Promise<(ShownOffset | QuireError)[]> {
  const queries = offsets.map(({ topic, partition, group, offset }) => ({
    topic,
    partition,
    group,
    assumedOffset: offset as Offset,
  }));
  const askLeaders = (others: Readonly<typeof queries>) =>
    askEach<"lag">(
      routing,
      others.map(({ assumedOffset, ...at }) => ({ ...at, kind: "lag", offset: assumedOffset }) as const),
      call,
    );
  return shownOffsets(routing, queries, askLeaders, call);
}
