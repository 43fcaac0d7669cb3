/**
 * The calls that change or delete a queue without naming it or its topic. They need no rule for either, but the denials
 * of both hold.
 */

import { type AccessRule, implied, type Operation, type Permission } from "../../../../base/access/access.ts";
import { hasDenials } from "../../../../base/access/check-permissions.ts";
import { onQueue, ruleNameOf } from "../../../../base/access/scoped-rule-names.ts";
import { runSliced, type Sliced, visitEach } from "../../../../base/scheduler/sliced.ts";
import { onGroup, onTopic } from "../../../../server/routing/needs.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import { onExchange } from "../../model/amqp-permissions.ts";
import { isBuiltIn } from "../../model/descriptions.ts";
import { targetsOf } from "../../model/policy-definition.ts";
import { queueRulesOf } from "../../model/queue-rules.ts";
import type { AmqpName, PolicySpec, QueueType, StoredQueueInfo } from "../../model/topology.ts";
import { amqpOf } from "../../state/local-amqp.ts";
import { EXCLUSION } from "../../state/name-pattern.ts";
import { PolicyTable, revised } from "../../state/policy-table.ts";
import { DEFAULT_VHOST, topicPrefixOf } from "../../state/queue-topic.ts";
import type { AmqpRouting } from "../amqp-routing.ts";
import { patternNames } from "../definitions/pattern-names.ts";
import { requireInSlices } from "./many-permissions.ts";

/** The keys of a policy that take messages out of a queue. */
export const REMOVING_KEYS = ["message-ttl", "expires", "max-length", "max-length-bytes", "max-age", "delivery-limit"];

/**
 * Returns the needs for the deletion of a queue's messages. A queue takes its own topic with it. On an adopted topic,
 * only its group is deleted.
 */
export function toDeleteStorage({ queues }: AmqpRouting, { topic, group, ownsTopic }: StoredQueueInfo): Permission[] {
  if (ownsTopic) return [{ ...implied(onTopic("delete", topic)), why: "it would be deleted with its queue" }];
  const name = group === undefined ? undefined : queues.view.group(group)?.name;
  return name === undefined ? [] : [onGroup("delete", name), onTopic("describe", topic)].map(implied);
}

/** @throws QuireError PERMISSION_DENIED */
export function checkVhostDeletion(routing: AmqpRouting, vhost: string, call: SessionCall): Promise<void> {
  return requireAll(routing, call, `virtual host '${vhost}'`, function* (needed) {
    const { topology } = routing.amqp;
    yield* visitEach(topology.exchanges(vhost), (each) => isBuiltIn(each) || needed.push(onExchange("delete", each)));
    yield* visitEach(yield* topology.queues(vhost), ({ spec }) => needed.push(onQueue("delete", spec)));
    yield* visitEach(amqpOf(routing.view).queues(vhost), (queue) => needed.push(...toDeleteStorage(routing, queue)));
  });
}

/**
 * Checks each stored queue whose rules would change, also to those of another policy.
 *
 * @param given undefined for a deletion
 * @throws QuireError PERMISSION_DENIED
 */
export function checkPolicyChange(
  routing: AmqpRouting,
  { vhost, name }: AmqpName,
  given: PolicySpec | undefined,
  call: SessionCall,
): Promise<void> {
  return requireAll(routing, call, `policy '${name}'`, function* (needed) {
    const amqp = amqpOf(routing.view);
    const policy = given && revised(given);
    const table = new PolicyTable();
    yield* visitEach(amqp.policies(vhost), (other) => other.name !== name && table.set(other));
    const matches = policy && table.set(policy);
    yield* visitEach(amqp.queues(vhost), (queue) => {
      const { type } = queue.rules;
      const before = amqp.policyFor(type, queue);
      const after = table.policyFor(type, queue.name);
      const rulesWith = (each: PolicySpec | undefined): string => JSON.stringify(queueRulesOf(queue.arguments, each));
      if (before !== after && rulesWith(before) !== rulesWith(after)) needed.push(...toGovern(routing, queue, after));
    });
    if (policy === undefined || matches === undefined) return;
    yield* visitEach(call.permissions?.rules ?? [], (rule) =>
      needed.push(...toGovernLater(routing, policy, matches, rule)),
    );
  });
}

/** Refuses a change that a denial forbids. Most users have no denials, and cause no work. */
async function requireAll(
  routing: AmqpRouting,
  call: SessionCall,
  via: string,
  collect: (needed: Permission[]) => Sliced<void>,
): Promise<void> {
  if (!hasDenials(call.permissions)) return;
  const lane = routing.scheduler.of(call);
  const needed: Permission[] = [];
  await runSliced(lane, collect(needed));
  await requireInSlices(
    call,
    lane,
    needed.map((permission) => ({ ...implied(permission), via })),
  );
}

/** Returns the operations whose effect a policy can have. A stream has no consumers that remove its messages. */
function removalsBy(policy: PolicySpec | undefined, type: QueueType): Operation[] {
  const definition = policy?.definition ?? {};
  if (!REMOVING_KEYS.some((key) => key in definition)) return [];
  return "expires" in definition || type === "stream" ? ["read", "delete"] : ["read"];
}

function toGovern(routing: AmqpRouting, queue: StoredQueueInfo, policy: PolicySpec | undefined): Permission[] {
  const removals = removalsBy(policy, queue.rules.type);
  return [
    ...[...removals, "create" as const].map((operation) => onQueue(operation, queue)),
    ...(removals.includes("read") ? [onTopic("read", queue.topic)] : []),
    ...(removals.includes("delete") ? toDeleteStorage(routing, queue) : []),
    ...(queue.ownsTopic ? [onTopic("alter", queue.topic)] : []),
  ];
}

/**
 * Returns the needs of a policy for queues that do not exist yet. A policy also governs temporary queues, and those
 * that are declared later. Nobody can check its user then without refusing the declaration of another, so the names in
 * its denials are checked now. A policy of higher priority is no protection, because it can be deleted.
 */
function toGovernLater(
  routing: AmqpRouting,
  policy: PolicySpec,
  matches: (type: QueueType, name: string) => boolean,
  rule: AccessRule,
): Permission[] {
  if (!rule.deny) return [];
  const { vhost, pattern } = policy;
  const types = targetsOf(policy).filter((target) => target !== "exchange");
  const operation = types
    .flatMap((type) => removalsBy(policy, type))
    .find((each) => [each, "all"].includes(rule.operation));
  if (operation === undefined) return [];
  const isGoverned = (name: string): boolean =>
    name.endsWith("*")
      ? mayMatchPrefix(pattern, name.slice(0, -1))
      : amqpOf(routing.view).queue({ vhost, name }) === undefined && types.some((type) => matches(type, name));
  if (!queueNamesIn(routing, vhost, rule).some(isGoverned)) return [];
  const why = `policy '${policy.name}' could remove the messages of such a queue; narrow its pattern, as in ^orders\\.`;
  return [{ operation, resource: rule.resource, name: rule.name, why }];
}

/** Returns the names of the queues that a rule may cover. A final `*` makes one a prefix. */
function queueNamesIn({ view }: AmqpRouting, vhost: string, { resource, name }: AccessRule): string[] {
  // The name ends at its first escaped character, and counts as a prefix then.
  const after = (start: string, escaped: RegExp): string[] => {
    if (name.startsWith(start)) return [name.slice(start.length).replace(escaped, "*")];
    return name.endsWith("*") && start.startsWith(name.slice(0, -1)) ? ["*"] : [];
  };
  if (resource === "queue") return after(ruleNameOf({ vhost, name: "" }), /%.*/s);
  if (resource !== "topic" || view.topic(name) !== undefined) return [];
  return [...(vhost === DEFAULT_VHOST ? [name] : []), ...after(topicPrefixOf(vhost), /_.*/s)];
}

const PLAIN = /^(?:[\w:/-]|\\\.)+$/;
/** The plain text after `^`, without a last character that may be absent. */
const START = /^\^((?:(?:[\w:/-]|\\\.)(?![?*{]))*)/;

const textOf = (plain: string): string => plain.replaceAll("\\", "");

/** Whether the pattern of a policy may match a name that begins with `prefix`. True if its form does not show that. */
export function mayMatchPrefix(pattern: string, prefix: string): boolean {
  // Unlike in a permission, the empty pattern matches every name.
  if (pattern === "") return true;
  const [, exclusion, rest] = EXCLUSION.exec(pattern) ?? [];
  const excluded = exclusion?.includes("\\|") === false ? exclusion.split("|") : [];
  if (excluded.some((each) => PLAIN.test(each) && prefix.startsWith(textOf(each)))) return false;
  const wanted = exclusion === undefined ? pattern : `^${rest}`;
  const { names, isExact } = patternNames(wanted);
  const start = wanted.includes("|") ? "" : textOf(START.exec(wanted)?.[1] ?? "");
  return (isExact ? names : [`${start}*`]).some(
    (name) => name.startsWith(prefix) || (name.endsWith("*") && prefix.startsWith(name.slice(0, -1))),
  );
}
