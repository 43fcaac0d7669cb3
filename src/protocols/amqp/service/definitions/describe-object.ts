/** The RPC that describes one queue or exchange. Its cost does not grow with the number of other stored objects. */

import type { Edge } from "../../../../api/edge.ts";
import { oneOf } from "../../../../api/validate.ts";
import { onQueue } from "../../../../base/access/scoped-rule-names.ts";
import { countdown } from "../../../../base/call-context.ts";
import { QuireError } from "../../../../base/errors.ts";
import { limits } from "../../../../base/limits.ts";
import { filterInTurns } from "../../../../base/scheduler/long-lists.ts";
import { runSliced } from "../../../../base/scheduler/sliced.ts";
import { checkReady } from "../../../../server/routing/topics.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import type * as messages from "../../../../wire/generated/messages.ts";
import type { Init } from "../../../../wire/messages/messages.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { onExchange, onVhost } from "../../model/amqp-permissions.ts";
import { exchangeNotFound } from "../../model/amqp-refusals.ts";
import { fieldOf, stringOf } from "../../model/field-table.ts";
import { shortText } from "../../model/json-fields.ts";
import { objectMessage, queueMessage } from "../../model/object-messages.ts";
import { ALTERNATE_EXCHANGE } from "../../model/policy-definition.ts";
import { tableBytes } from "../../model/table-codec.ts";
import type { AmqpName, BindingSpec, PolicySpec, QueueRules } from "../../model/topology.ts";
import { amqpOf } from "../../state/local-amqp.ts";
import type { AmqpRouting } from "../amqp-routing.ts";
import { queueDescriber } from "./describe-queues.ts";

interface Described {
  readonly object: Init<messages.AmqpObjectMessage>;
  readonly policy: PolicySpec | undefined;
  readonly effective: object;
  /** The bindings of a temporary queue are not in the index of the stored ones. */
  readonly isTemporary?: boolean;
}

/** A byte of arguments takes up to seven in a response. */
const BINDING_ARGUMENTS_BYTES = limits.responseBytes / 16;

export async function describeAmqpObject(
  edge: Edge & AmqpRouting,
  request: messages.DescribeAmqpObjectRequest,
  call: SessionCall,
): Promise<Init<messages.DescribeAmqpObjectResponse>> {
  const kind = oneOf(["queue", "exchange"] as const, request.kind, "kind");
  const at = { vhost: shortText("vhost", request.vhost), name: shortText("name", request.name) };
  await call.require([onVhost("describe", at.vhost), (kind === "queue" ? onQueue : onExchange)("describe", at)]);
  checkReady(edge.view);
  await edge.amqp.topology.catchUpIfPossible(call);
  const { object, policy, effective, isTemporary } =
    kind === "queue" ? await describeQueue(edge, at, call) : describeExchange(edge, at);
  const lane = edge.scheduler.of(call);
  const like = { ...at, source: "", destination: at.name, destinationType: kind, routingKey: "", arguments: [] };
  const incoming = await filterInTurns<BindingSpec>(
    lane,
    isTemporary
      ? await runSliced(lane, edge.amqp.topology.bindings(at.vhost))
      : [...amqpOf(edge.view).bindingsTo(like)],
    ({ vhost, source, destination, destinationType }) =>
      destination === at.name &&
      destinationType === kind &&
      (call.permissions?.allows(onExchange("describe", { vhost, name: source })) ?? true),
  );
  let bytes = 0;
  const first = incoming.slice(0, amqpLimits.describedBindings).filter(({ arguments: table }) => {
    bytes += tableBytes(table);
    return bytes <= BINDING_ARGUMENTS_BYTES;
  });
  return {
    object,
    ...(policy && { policy: objectMessage({ kind: "policy", spec: policy }) }),
    effectiveJson: JSON.stringify(effective),
    incoming: first.map((spec) => objectMessage({ kind: "binding", spec })),
    incomingTotal: incoming.length,
  };
}

/** The leader's counts show a purge or a move at once. Without a leader, the rest of the description still helps. */
async function describeQueue(edge: Edge & AmqpRouting, at: AmqpName, call: SessionCall): Promise<Described> {
  const queue = await edge.amqp.topology.useQueue(at, "describe", { call, connection: undefined });
  const remainingMs = countdown(edge.clock, Math.min(amqpLimits.describedCountMs, call.remainingMs()));
  const [{ describe }, counts] = await Promise.all([
    queueDescriber(edge, edge.statistics, [queue], call),
    queue.count({ ...call, remainingMs }).catch((thrown: unknown) => {
      if (!(thrown instanceof QuireError)) throw thrown;
    }),
  ]);
  const description = { ...describe(queue), ...counts };
  return {
    object: queueMessage(description, true, []),
    policy: amqpOf(edge.view).policyFor(description.type, at),
    effective: settingsOf(queue.rules),
    isTemporary: queue.kind === "temporary",
  };
}

function describeExchange({ amqp, view }: AmqpRouting, at: AmqpName): Described {
  const spec = amqp.topology.exchange(at);
  if (spec === undefined) throw exchangeNotFound(at);
  const policy = at.name === "" ? undefined : amqpOf(view).policyFor("exchange", at);
  const alternate = stringOf(fieldOf(spec.arguments, ALTERNATE_EXCHANGE)) ?? policy?.definition[ALTERNATE_EXCHANGE];
  return { object: objectMessage({ kind: "exchange", spec }), policy, effective: { [ALTERNATE_EXCHANGE]: alternate } };
}

/** Returns the rules under the keys of policies. JSON leaves out those that are undefined. */
function settingsOf(rules: QueueRules): object {
  const common = { "max-length-bytes": rules.lengthBytesMax, "consumer-timeout": rules.consumerTimeoutMs };
  if (rules.type === "stream") {
    const age = rules.ageMsMax === undefined ? undefined : `${rules.ageMsMax / 1_000}s`;
    return { ...common, "max-age": age, "stream-max-segment-size-bytes": rules.segmentBytes };
  }
  return {
    "message-ttl": rules.messageTtlMs,
    expires: rules.expiresMs,
    "max-length": rules.lengthMax,
    ...common,
    overflow: (rules.lengthMax ?? rules.lengthBytesMax) === undefined ? undefined : rules.overflow,
    "dead-letter-exchange": rules.deadLetterExchange,
    "dead-letter-routing-key": rules.deadLetterRoutingKey,
    "delivery-limit": rules.deliveryLimit,
    "max-priority": rules.priorityMax || undefined,
    "single-active-consumer": rules.singleActiveConsumer || undefined,
  };
}
