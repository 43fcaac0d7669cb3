import { type CallContext, countdown, ownCall } from "../../../base/call-context.ts";
import type { NodeId } from "../../../base/ids.ts";
import type { TopicPartition } from "../../../core/cluster/view.ts";
import type { HalfMessage } from "../state/half-messages-port.ts";
import { askHalfBroker } from "./half-requests.ts";
import type { Sender } from "./live-producers.ts";
import type { RocketmqRouting } from "./rocketmq-routing.ts";

interface Candidate {
  readonly nodeId: NodeId;
  readonly clientId: string;
}

const CALL_MS = 2_000;
/** No check of a round begins after this time. */
const ROUND_MS = 5_000;
/** The number of producers that one check tries to reach. */
const TRIES_MAX = 3;

/** See `AskProducers`. Each check asks one producer, so that two cannot contradict each other. */
export async function askProducers(
  routing: RocketmqRouting,
  at: TopicPartition,
  messages: readonly HalfMessage[],
): Promise<number> {
  const remainingMs = countdown(routing.clock, ROUND_MS);
  const bySender = new Map<string, readonly Candidate[]>();
  for (const [position, message] of messages.entries()) {
    const sender = { user: message.user, clientId: message.clientId, producerGroup: message.producerGroup };
    const key = JSON.stringify(sender);
    const candidates = bySender.get(key) ?? (await findCandidates(routing, at, sender));
    bySender.set(key, candidates);
    // Producers that lag would miss the following questions too, and those would use up their checks.
    const isRefused = candidates.length > 0 && !(await askOne(routing, at, message, candidates));
    if (isRefused || remainingMs() === 0) return position + 1;
  }
  return messages.length;
}

/** The sender comes first, because it knows best. */
async function findCandidates(routing: RocketmqRouting, at: TopicPartition, sender: Sender): Promise<Candidate[]> {
  const lists = routing.view.brokers().map(async ({ nodeId }) => {
    const clientIds = await askHalfBroker(routing, nodeId, { kind: "producers", ...at, sender }, shortCall(routing));
    return clientIds?.map((clientId) => ({ nodeId, clientId })) ?? [];
  });
  const rank = ({ clientId }: Candidate): number => (clientId === sender.clientId ? 0 : 1);
  return (await Promise.all(lists)).flat().sort((a, b) => rank(a) - rank(b));
}

/** The candidates take turns, because a producer without a checker ignores the question. */
async function askOne(
  routing: RocketmqRouting,
  at: TopicPartition,
  message: HalfMessage,
  candidates: readonly Candidate[],
): Promise<boolean> {
  for (let tries = 0; tries < Math.min(TRIES_MAX, candidates.length); tries++) {
    const { nodeId, clientId } = candidates[(message.checks + tries) % candidates.length] as Candidate;
    if (await askHalfBroker(routing, nodeId, { kind: "check", ...at, clientId, message }, shortCall(routing)))
      return true;
  }
  return false;
}

const shortCall = ({ clock }: RocketmqRouting): CallContext => ownCall(countdown(clock, CALL_MS));
