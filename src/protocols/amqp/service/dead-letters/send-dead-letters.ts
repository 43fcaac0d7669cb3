import { countdown, ownCall } from "../../../../base/call-context.ts";
import type { QuireError } from "../../../../base/errors.ts";
import { metricsOf } from "../../../../base/metrics/metrics-of.ts";
import { startSliced } from "../../../../base/scheduler/sliced.ts";
import { ownSessionCall } from "../../../../server/routing/streams/own-session-call.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { amqpMetrics } from "../../model/amqp-metrics.ts";
import type { DeathReason } from "../../model/death-reason.ts";
import type { AmqpMessage } from "../../model/message.ts";
import { recordOfMessage } from "../../model/message-record.ts";
import type { AmqpName, AmqpQueueSpec, QueueRules } from "../../model/topology.ts";
import type { AmqpQueue, Published, Refusals } from "../amqp-queue.ts";
import type { AmqpRouting } from "../amqp-routing.ts";
import { copyFor } from "../publish.ts";
import { publishInTurns } from "../publish-in-turns.ts";
import { DeadLetterRights } from "../rights/route-rights.ts";
import { deadLetterOf, queuesOfCycle } from "./dead-letter-of.ts";

const CATCH_UP_MS = 10_000;

export interface DyingMessage {
  readonly message: AmqpMessage;
  readonly reason: DeathReason;
  /**
   * Collects the queues that have confirmed the letter. A caller that tries again passes the same set, so that these
   * get no second copy. That memory ends with the leader.
   */
  readonly reached?: Set<object>;
}

interface Copy extends Published {
  readonly letter: DyingMessage;
  /** The position of the letter in the call. */
  readonly position: number;
}

/**
 * Publishes messages that leave `queue` to its dead-letter exchange, in order. Resolves when all targets have answered.
 * A message without a target is discarded and counted.
 *
 * @returns the refusals of the letters that some target has not confirmed. After PERMISSION_DENIED, this call has sent
 *   no copy
 * @throws QuireError NOT_READY
 */
export async function sendDeadLetters(
  routing: AmqpRouting,
  queue: AmqpQueueSpec,
  rules: QueueRules,
  letters: readonly DyingMessage[],
): Promise<Refusals> {
  // Before the wait, in which the policy that `rules` come from may change.
  const rights = new DeadLetterRights(routing, queue, rules);
  const behind =
    rules.deadLetterExchange === undefined
      ? undefined
      : routing.amqp.topology.catchUp(ownCall(countdown(routing.clock, CATCH_UP_MS)));
  if (behind !== undefined) await behind;
  const source = { kind: "deadLetters", protocol: "amqp", name: queue.name, vhost: queue.vhost } as const;
  const call = { ...ownSessionCall(), subscriptions: routing.traffic.logOf(source) };
  const lane = routing.scheduler.of(call);
  const routes = startSliced(lane, routeLetters(routing, queue, rules, letters, rights));
  const { copies, routed, refusals } = routes instanceof Promise ? await routes : routes;
  const answers: Promise<void>[] = [];
  const sent = publishInTurns(copies, { call, lane }, (target, own) =>
    answers.push(publishCopies(target, own, call, refusals)),
  );
  if (sent !== undefined) await sent;
  await Promise.all(answers);
  for (const [position, { reason }] of letters.entries()) {
    const outcome = routed.has(position) ? "routed" : "discarded";
    if (!refusals.has(position))
      metricsOf(routing.brokerMetrics, amqpMetrics).counter("quire_amqp_dead_letters_total", { reason, outcome }).add();
  }
  return refusals;
}

function* routeLetters(
  { amqp, time }: AmqpRouting,
  { vhost, name }: AmqpName,
  rules: QueueRules,
  letters: readonly DyingMessage[],
  rights: DeadLetterRights,
) {
  const copies = new Map<AmqpQueue, Copy[]>();
  const routed = new Set<number>();
  const refusals = new Map<number, QuireError>();
  const denial = rules.deadLetterExchange === undefined ? undefined : rights.refusal({ queues: [] });
  if (denial !== undefined)
    return { copies, routed, refusals: new Map(letters.map((_, position) => [position, denial])) };
  const exchange =
    rules.deadLetterExchange === undefined
      ? undefined
      : amqp.topology.exchange({ vhost, name: rules.deadLetterExchange });
  if (exchange === undefined) return { copies, routed, refusals };
  const death = {
    queue: name,
    timeMs: time.now().latestMs,
    exchange: exchange.name,
    routingKey: rules.deadLetterRoutingKey,
  };
  let work = 0;
  for (const [position, letter] of letters.entries()) {
    if (work > amqpLimits.routedCopiesPerStep) yield;
    const message = deadLetterOf(letter.message, { ...death, reason: letter.reason });
    const cycle = queuesOfCycle(message);
    const route = yield* amqp.topology.route(exchange, message, { vhost, name });
    work += route.work ?? 0;
    const { delayed } = route;
    const queues = route.queues.filter((target) => !cycle.has(target.spec.name));
    const taken = { ...route, queues };
    const refusal =
      queues.length === 0
        ? route.suspended
        : (route.held ?? rights.refusal(taken) ?? rights.nameRefusal(message, taken));
    if (refusal !== undefined) {
      refusals.set(position, refusal);
      continue;
    }
    // The headers of a letter are costly to convert. A delayed copy has other headers.
    const record = queues.length > 1 && delayed.size === 0 ? recordOfMessage(message) : undefined;
    for (const [at, target] of queues.entries()) {
      if (at > amqpLimits.routedCopiesPerStep) yield;
      routed.add(position);
      if (letter.reached?.has(target) === true) continue;
      const own = copies.getOrInsert(target, []);
      own.push({ letter, position, record, ...copyFor({ message, delayed }, target) });
    }
  }
  return { copies, routed, refusals };
}

async function publishCopies(
  target: AmqpQueue,
  copies: readonly Copy[],
  call: SessionCall,
  refusals: Map<number, QuireError>,
): Promise<void> {
  const refused = await target.publish(copies, call);
  copies.forEach(({ letter, position }, at) => {
    const error = refused.get(at);
    if (error === undefined || hasPassedOn(target, error)) letter.reached?.add(target);
    else refusals.set(position, error);
  });
}

/**
 * Whether the target has made the refused message a dead letter of its own. Each further attempt would make another
 * one. The refusal therefore counts as a confirm.
 */
const hasPassedOn = ({ rules, spec }: AmqpQueue, { reason, details }: QuireError): boolean =>
  rules.overflow === "reject-publish-dlx" &&
  rules.deadLetterExchange !== undefined &&
  reason === "QUEUE_FULL" &&
  details["name"] === spec.name;
