import type { Routing } from "../../../server/routing/routing.ts";
import type { Companions } from "./delays/companions.ts";
import type { GroupCalls } from "./groups/group-calls.ts";
import type { RemotingTopics } from "./groups/remoting-topics.ts";
import type { HalfCalls } from "./half-requests.ts";
import type { LiveProducers } from "./live-producers.ts";
import type { Replies } from "./replies.ts";

/** `Routing` with the parts that only RocketMQ uses. */
export interface RocketmqRouting extends Routing {
  readonly liveProducers: LiveProducers;
  readonly replies: Replies;
  readonly companions: Companions;
  readonly halfCalls: HalfCalls;
  readonly groupCalls: GroupCalls;
  readonly remotingTopics: RemotingTopics;
}
