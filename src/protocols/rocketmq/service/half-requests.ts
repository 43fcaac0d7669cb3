/** The requests about half messages that brokers send each other, as JSON. All can be repeated. */

import type { Permission } from "../../../base/access/access.ts";
import { unreachable } from "../../../base/assert.ts";
import type { CallContext } from "../../../base/call-context.ts";
import { toQuireError } from "../../../base/errors.ts";
import type { NodeId } from "../../../base/ids.ts";
import type { TopicPartition } from "../../../core/cluster/view.ts";
import { brokersOnly, onTopic } from "../../../server/routing/needs.ts";
import type { Ask } from "../../../server/routing/peers/peer-call.ts";
import type {
  HalfDecision,
  HalfMessage,
  HalfOutcome,
  HalfSelection,
  ListedHalfMessage,
} from "../state/half-messages-port.ts";
import { LocalHalfMessages } from "../state/local-half-messages.ts";
import type { Sender } from "./live-producers.ts";
import type { RocketmqRouting } from "./rocketmq-routing.ts";

interface HalfRequests {
  /** For the leader of the partition. Returns the outcome of a repeated message. */
  store(request: { readonly message: HalfMessage }): HalfOutcome | null;
  decide(request: HalfDecision): null;
  list(request: HalfSelection): readonly ListedHalfMessage[];
  /** For any broker, about its own producers. Returns client ids. */
  producers(request: { readonly sender: Sender }): readonly string[];
  /** Returns whether the question was sent. */
  check(request: { readonly clientId: string; readonly message: HalfMessage }): boolean;
}

type Kind = keyof HalfRequests;
type HalfRequest = {
  [Each in Kind]: Parameters<HalfRequests[Each]>[0] & TopicPartition & { readonly kind: Each };
}[Kind];
type HalfAnswer<Asked extends Kind = Kind> = ReturnType<HalfRequests[Asked]>;

export type HalfCalls = Ask<{ readonly request: HalfRequest }, HalfAnswer>;

export const defineHalfCalls = (routing: RocketmqRouting): HalfCalls =>
  routing.peers.define({
    kind: "half-messages",
    rpc: "transactions",
    to: ({ request }) => request,
    writes: ({ request }) => request.kind !== "list",
    needs: ({ request }) => needs(request),
    answer: ({ request }) => answer(routing, request),
  });

function needs(request: HalfRequest): Permission[] {
  if (request.kind === "producers" || request.kind === "check") return brokersOnly();
  if (request.kind === "list") return [onTopic("read", request.topic)];
  return [onTopic(request.kind === "decide" && request.user === undefined ? "alter" : "write", request.topic)];
}

async function answer({ dataPlane, liveProducers }: RocketmqRouting, request: HalfRequest): Promise<HalfAnswer> {
  const halfMessages = dataPlane.parts.get(LocalHalfMessages);
  switch (request.kind) {
    case "store":
      return (await halfMessages.at(request).store(request.message)) ?? null;
    case "decide":
      await halfMessages.at(request).decide(request);
      return null;
    case "list":
      return await halfMessages.list(request, request);
    case "producers":
      return liveProducers.candidates(request.topic, request.sender);
    case "check":
      return liveProducers.check(request, request.clientId, request.message);
    default:
      return unreachable(request);
  }
}

/** Repeats a request whose outcome is unknown, because the clients never repeat a decision. */
export async function askHalfLeader<Request extends HalfRequest>(
  routing: RocketmqRouting,
  request: Request,
  context: CallContext,
): Promise<HalfAnswer<Request["kind"]>> {
  const repeat = (first: unknown): Promise<unknown> => {
    if (toQuireError(first).reason !== "WRITE_OUTCOME_UNKNOWN" || context.signal.aborted) throw first;
    return routing.halfCalls
      .again({ request }, context)
      .catch((second: unknown) => Promise.reject(toQuireError(second).retry === "never" ? second : first));
  };
  return (await routing.halfCalls({ request }, context).catch(repeat)) as HalfAnswer<Request["kind"]>;
}

/** Returns undefined if the broker does not answer. */
export async function askHalfBroker<Request extends HalfRequest>(
  routing: RocketmqRouting,
  nodeId: NodeId,
  request: Request,
  context: CallContext,
): Promise<HalfAnswer<Request["kind"]> | undefined> {
  const answer = routing.halfCalls.at(nodeId, { request }, context);
  return (await (nodeId === routing.view.self ? answer : answer.catch(() => undefined))) as
    | HalfAnswer<Request["kind"]>
    | undefined;
}
