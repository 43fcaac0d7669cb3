import { ruleNameOfVhost } from "../../../../base/access/scoped-rule-names.ts";
import { plural } from "../../../../base/text/format.ts";
import { inlineYaml } from "../../../../tools/cluster-file/format/inline-yaml.ts";
import { type Cluster, may } from "../../../../tools/cluster-file/sections/section.ts";
import type { FieldTable } from "../../model/field-table.ts";
import { queueRulesOf } from "../../model/queue-rules.ts";
import type { AmqpName, QueueRules } from "../../model/topology.ts";
import { PolicyTable, revised } from "../../state/policy-table.ts";
import { amqpObjects } from "./amqp-objects.ts";

const LIMITS = ["messageTtlMs", "expiresMs", "lengthMax", "lengthBytesMax", "deliveryLimit", "ageMsMax"] as const;

/** The policies of each virtual host after the actions that are planned so far. */
const drafts = () => new Map<string, PolicyTable>();

async function draftOf(cluster: Cluster, vhost: string): Promise<PolicyTable> {
  const objects = await cluster.once(amqpObjects);
  const tables = cluster.once(drafts);
  const draft = tables.get(vhost) ?? new PolicyTable();
  if (!tables.has(vhost)) for (const policy of objects.policy) if (policy.vhost === vhost) draft.set(revised(policy));
  tables.set(vhost, draft);
  return draft;
}

/** Whether the arguments or the policy of a new queue make it discard messages. */
export async function hasLimits(cluster: Cluster, { vhost, name }: AmqpName, given: FieldTable): Promise<boolean> {
  const rules = queueRulesOf(given, (await draftOf(cluster, vhost)).policyFor(queueRulesOf(given).type, name));
  return LIMITS.some((limit) => rules[limit] !== undefined);
}

/**
 * Plans the next change of policies, and says whether existing queues keep fewer messages. A deletion can cause that
 * too, because another policy then applies.
 */
export async function policyLosses(
  cluster: Cluster,
  vhost: string,
  change: (draft: PolicyTable) => void,
): Promise<string[]> {
  if (!cluster.may(may("describe", "queue", `${ruleNameOfVhost(vhost)}:*`)))
    return ["This may delete messages of queues that you may not describe."];
  const objects = await cluster.once(amqpObjects);
  const draft = await draftOf(cluster, vhost);
  const queues = objects.queue.filter((queue) => queue.vhost === vhost);
  const rulesOf = (queue: (typeof queues)[number]): QueueRules =>
    queueRulesOf(queue.arguments, draft.policyFor(queue.type, queue.name));
  const former = queues.map((queue) => ({ queue, before: rulesOf(queue) }));
  change(draft);
  const names = former
    .filter(({ queue, before }) => keepsLess({ before, after: rulesOf(queue) }))
    .map(({ queue }) => inlineYaml(queue.name));
  return names.length === 0
    ? []
    : [`This discards messages earlier in ${plural(names.length, "queue")}, such as ${names[0]}.`];
}

const keepsLess = ({ before, after }: Record<"before" | "after", QueueRules>): boolean =>
  LIMITS.some((limit) => (after[limit] ?? Number.POSITIVE_INFINITY) < (before[limit] ?? Number.POSITIVE_INFINITY)) ||
  (after.overflow === "drop-head" &&
    before.overflow !== "drop-head" &&
    (after.lengthMax ?? after.lengthBytesMax) !== undefined) ||
  (after.deadLetterExchange === undefined && before.deadLetterExchange !== undefined);
