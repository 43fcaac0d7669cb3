/**
 * Finds out which RocketMQ consumers are alive. A consumer lives while it has a Telemetry stream to any broker, or
 * sends heartbeats.
 */

import { countdown, ownCall } from "../../../base/call-context.ts";
import { QuireError } from "../../../base/errors.ts";
import type { Attempt } from "../../../core/broker/queues/queues-port.ts";
import type { QueueGroupInfo } from "../../../core/cluster/queue-info.ts";
import type { AskBroker } from "../peers/peer-call.ts";
import type { Routing } from "../routing.ts";

const ANSWER_MS = 1_000;

/**
 * Returns the answers of the connected brokers that give one.
 *
 * @throws QuireError NOT_READY with `needsAll`, if one gives none
 */
export async function askAll<Request, Answer>(
  routing: Routing,
  ask: AskBroker<Request, Answer>,
  request: NoInfer<Request>,
  { needsAll = false } = {},
): Promise<Answer[]> {
  const context = ownCall(countdown(routing.clock, ANSWER_MS));
  const brokers = routing.view.brokers().filter(({ nodeId }) => routing.view.isAlive(nodeId));
  const outcomes = await Promise.allSettled(brokers.map(({ nodeId }) => ask(nodeId, request, context)));
  const silent = needsAll && brokers.find((_, at) => outcomes[at]?.status === "rejected");
  if (silent)
    throw new QuireError(
      "NOT_READY",
      `broker ${silent.nodeId} has not named its consumers within ${ANSWER_MS} ms; try again in a moment`,
    );
  return outcomes.flatMap((outcome) => (outcome.status === "fulfilled" ? [outcome.value] : []));
}

export async function liveAmong(
  routing: Routing,
  named: readonly string[],
  { needsAll = false } = {},
): Promise<ReadonlySet<string>> {
  const workers = [...new Set(named)];
  if (workers.every((worker) => routing.queues.pollers.isConnected(worker))) return new Set(workers);
  return new Set((await askAll(routing, routing.queueCalls.connected, { workers }, { needsAll })).flat());
}

/** Returns the calls whose answers were lost, because their consumers have repeated them through any broker. */
export async function repeatedAmong(routing: Routing, attempts: readonly Attempt[]): Promise<ReadonlySet<string>> {
  if (attempts.length === 0) return new Set();
  return new Set((await askAll(routing, routing.queueCalls.repeated, { attempts })).flat());
}

/**
 * Returns the live consumers that have recently received from a group with its present filter. A silent broker hides
 * its own.
 */
export async function livePollersOf(routing: Routing, { id, settings }: QueueGroupInfo): Promise<ReadonlySet<string>> {
  const users = await askAll(routing, routing.queueCalls.users, { group: id, where: settings.filter?.where ?? "" });
  const named = users.flatMap(({ pollers }) => pollers);
  return await liveAmong(routing, named);
}
