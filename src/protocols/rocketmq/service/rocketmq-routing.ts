import type { Routing } from "../../../server/routing/routing.js";
import type { Companions } from "./delays/companions.js";
import type { GroupCalls } from "./groups/group-calls.js";
import type { RemotingTopics } from "./groups/remoting-topics.js";
import type { HalfCalls } from "./half-requests.js";
import type { LiveProducers } from "./live-producers.js";
import type { Replies } from "./replies.js";

/** `Routing` with the parts that only RocketMQ uses. */
export interface RocketmqRouting extends Routing {
  readonly liveProducers: LiveProducers;
  readonly replies: Replies;
  readonly companions: Companions;
  readonly halfCalls: HalfCalls;
  readonly groupCalls: GroupCalls;
  readonly remotingTopics: RemotingTopics;
}
