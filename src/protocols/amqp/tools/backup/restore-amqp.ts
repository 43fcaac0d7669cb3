/** Plans and restores the AMQP objects. Objects that the cluster has already stay unchanged. */

import type { WithAuthorship } from "../../../../base/access/authors.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { Quire } from "../../../../client/index.ts";
import { forEachLimited } from "../../../../tools/backup/for-each-limited.ts";
import { type AuthorsPlan, keptAuthors } from "../../../../tools/backup/plan-authors.ts";
import { type AmqpObject, isBuiltIn, keyOfName } from "../../model/descriptions.ts";
import { unpack } from "../../model/packed.ts";
import { POLICY_KEYS, targetsOf } from "../../model/policy-definition.ts";
import { queueRulesOf, queueTypeOf } from "../../model/queue-rules.ts";
import type { AmqpName, PolicySpec } from "../../model/topology.ts";
import { hasDetails } from "../../model/vhost-details.ts";
import type { AmqpBackup, AmqpQueueBackup } from "./saved-amqp.ts";

export interface PlannedQueue extends AmqpQueueBackup {
  readonly topic: string;
}

/** Has only the virtual hosts, policies and exchanges that the cluster lacks. */
export interface AmqpPlan extends AmqpBackup {
  readonly queues: readonly PlannedQueue[];
  /** The queues that stay paused, because their dead letters would be lost without the rest of the backup. */
  readonly paused: readonly PlannedQueue[];
}

const CALLS_AT_ONCE = 16;

/**
 * A restore of chosen topics adds only what their queues need. A policy or a further binding could change queues that
 * are in use.
 *
 * @throws QuireError TOPIC_ALREADY_EXISTS if a queue exists with another topic
 */
export async function planAmqp(
  quire: Quire,
  saved: AmqpBackup,
  queues: readonly PlannedQueue[],
  isWhole: boolean,
): Promise<AmqpPlan> {
  const amqp = quire.amqp();
  const [vhosts, policies, exchanges, present] = await Promise.all([
    amqp.list("vhost"),
    amqp.list("policy"),
    amqp.list("exchange"),
    amqp.list("queue"),
  ]);
  const topics = new Map(present.map((queue) => [keyOfName(queue), queue.topic]));
  const taken = queues.find((queue) => topics.has(keyOfName(queue)) && topics.get(keyOfName(queue)) !== queue.topic);
  if (taken !== undefined) {
    const remedy = `delete the queue, or restore its topic as an ordinary one with --rename ${taken.topic}=NAME`;
    throw new QuireError("TOPIC_ALREADY_EXISTS", `AMQP queue ${taken.name} in ${taken.vhost} exists; ${remedy}`, {
      details: { topic: taken.topic },
    });
  }
  const hasVhost = new Set(vhosts.map(({ name }) => name));
  const hasPolicy = new Set(policies.map(keyOfName));
  const hasExchange = new Set(exchanges.map(keyOfName));
  const sources = new Set(
    queues.flatMap(({ bindings }) => bindings.map(({ vhost, source }) => keyOfName({ vhost, name: source }))),
  );
  const usedVhosts = new Set(queues.map(({ vhost }) => vhost));
  // An exchange that was deleted while the backup listed the objects takes its bindings with it.
  const savedExchanges = new Set(saved.exchanges.map(keyOfName));
  const exists = (at: AmqpName): boolean =>
    isBuiltIn(at) || hasExchange.has(keyOfName(at)) || savedExchanges.has(keyOfName(at));
  const hasSource = ({ vhost, source }: AmqpBackup["bindings"][number]): boolean => exists({ vhost, name: source });
  const restored = new Set(queues.map(keyOfName));
  const losesDeadLetters = (queue: PlannedQueue): boolean => {
    const policy = saved.policies.find(({ vhost, name }) => vhost === queue.vhost && name === queue.policy);
    if (policy !== undefined && "dead-letter-exchange" in policy.definition && !hasPolicy.has(keyOfName(policy)))
      return true;
    const { deadLetterExchange: name, deadLetterRoutingKey: key } = queueRulesOf(unpack(queue).arguments, policy);
    // The default exchange leads to the queue that the key names.
    if (name === "" && key !== undefined)
      return ![topics, restored].some((known) => known.has(keyOfName({ vhost: queue.vhost, name: key })));
    return name !== undefined && !hasExchange.has(keyOfName({ vhost: queue.vhost, name }));
  };
  const newVhosts = saved.vhosts.filter((name) => !hasVhost.has(name) && (isWhole || usedVhosts.has(name)));
  const untyped = new Set([
    ...newVhosts,
    ...vhosts.flatMap(({ name, defaultQueueType }) => (isWhole && defaultQueueType === undefined ? name : [])),
  ]);
  const detailed = new Set(vhosts.filter(hasDetails).map(({ name }) => name));
  return {
    vhosts: newVhosts,
    details: isWhole ? (saved.details ?? []).filter(([name]) => !detailed.has(name)) : [],
    defaultQueueTypes: (saved.defaultQueueTypes ?? []).filter(([name]) => untyped.has(name)),
    policies: isWhole
      ? saved.policies
          .filter((policy) => !hasPolicy.has(keyOfName(policy)))
          .map((policy) => keepingItsQueues(policy, queues))
      : [],
    exchanges: saved.exchanges.filter(
      (exchange) => !hasExchange.has(keyOfName(exchange)) && (isWhole || sources.has(keyOfName(exchange))),
    ),
    bindings: isWhole
      ? saved.bindings.filter(
          (binding) => hasSource(binding) && exists({ vhost: binding.vhost, name: binding.destination }),
        )
      : [],
    queues: queues.map((queue) => ({ ...queue, bindings: queue.bindings.filter(hasSource) })),
    paused: isWhole ? [] : queues.filter(losesDeadLetters),
  };
}

/**
 * A policy from below feature level 10 may have applied despite an ignored key, such as `ha-mode`. With that key, its
 * queues would now lose their rules.
 */
function keepingItsQueues(policy: PolicySpec, queues: readonly PlannedQueue[]): PolicySpec {
  const own = queues.filter((queue) => queue.vhost === policy.vhost && queue.policy === policy.name);
  const types = [...new Set(own.map((queue) => queueTypeOf(unpack(queue).arguments)))];
  const fits = ([key, value]: [string, unknown]): boolean => {
    const targets = targetsOf({ ...policy, applyTo: "all", definition: { [key]: value }, followsRabbitMq: true });
    return POLICY_KEYS.includes(key) || types.every((type) => targets.includes(type));
  };
  return { ...policy, definition: Object.fromEntries(Object.entries(policy.definition).filter(fits)) };
}

/**
 * The topics must be complete, and their queue groups paused. A paused queue expires nothing, so no dead letter is
 * routed before its binding exists.
 */
export async function restoreAmqp(
  quire: Quire,
  plan: AmqpPlan,
  authors: AuthorsPlan | undefined,
  signal: AbortSignal,
): Promise<void> {
  const amqp = quire.amqp();
  const stages: (AmqpObject & {
    readonly spec: object & WithAuthorship;
    readonly attach?: Pick<PlannedQueue, "topic" | "group" | "ownsTopic" | "ttls">;
  })[][] = [
    plan.vhosts.map((name) => ({ kind: "vhost", spec: { name } })),
    (plan.defaultQueueTypes ?? []).map(([name, defaultQueueType]) => ({
      kind: "vhost",
      spec: { name, defaultQueueType },
    })),
    plan.policies.map((spec) => ({ kind: "policy", spec })),
    plan.exchanges.map((exchange) => ({ kind: "exchange", spec: unpack(exchange) })),
    plan.queues.map(({ topic, group, ownsTopic, ttls = [], bindings: _, ...queue }) => ({
      kind: "queue",
      spec: { ...unpack(queue), exclusive: false, autoDelete: queue.autoDelete === true },
      attach: { topic, group, ownsTopic, ttls },
    })),
    [...plan.bindings, ...plan.queues.flatMap(({ bindings }) => bindings)].map((binding) => ({
      kind: "binding",
      spec: unpack(binding),
    })),
    // A virtual host may have more queues than its limit, so the limits come last.
    (plan.details ?? []).map(([name, details]) => ({ kind: "vhost", spec: { name, ...details } })),
  ];
  for (const stage of stages)
    await forEachLimited(stage, CALLS_AT_ONCE, (object) =>
      amqp.declareExactly(object, object.attach, { signal }, keptAuthors(authors, object.spec)),
    );
}

/**
 * Returns the objects for a time between two backups. A queue that only the later one has needs its virtual host and
 * its exchanges.
 */
export function amqpBetween(
  earlier: AmqpBackup | undefined,
  later: AmqpBackup | undefined,
  queues: readonly AmqpQueueBackup[],
): AmqpBackup | undefined {
  if (earlier === undefined || later === undefined) return earlier ?? (queues.length > 0 ? later : undefined);
  const known = new Set(earlier.exchanges.map(keyOfName));
  const sources = new Set(
    queues.flatMap(({ bindings }) => bindings.map(({ vhost, source }) => keyOfName({ vhost, name: source }))),
  );
  return {
    ...earlier,
    vhosts: [...new Set([...earlier.vhosts, ...queues.map(({ vhost }) => vhost)])],
    exchanges: [
      ...earlier.exchanges,
      ...later.exchanges.filter((exchange) => sources.has(keyOfName(exchange)) && !known.has(keyOfName(exchange))),
    ],
  };
}
