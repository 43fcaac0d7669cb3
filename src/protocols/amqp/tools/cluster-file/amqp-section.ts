/** The virtual hosts, policies, exchanges, queues and bindings of AMQP. */

import { onQueue } from "../../../../base/access/scoped-rule-names.ts";
import { ifGiven } from "../../../../base/if-given.ts";
import { finish } from "../../../../base/scheduler/sliced.ts";
import { inlineYaml } from "../../../../tools/cluster-file/format/inline-yaml.ts";
import {
  anyJson,
  choice,
  count,
  differencesOf,
  flag,
  record,
  table,
  text,
  type ValueOf,
} from "../../../../tools/cluster-file/format/shapes.ts";
import { queueGroups } from "../../../../tools/cluster-file/sections/queue-groups.ts";
import {
  type Cluster,
  type Comparison,
  may,
  refuseSetting,
  type Section,
} from "../../../../tools/cluster-file/sections/section.ts";
import { topicLabel, topics } from "../../../../tools/cluster-file/sections/topics.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { onExchange, onVhost } from "../../model/amqp-permissions.ts";
import { lastingObjects } from "../../model/definitions-json.ts";
import { type AmqpQueuePlace, bindingName, isBuiltIn } from "../../model/descriptions.ts";
import { checkBinding, checkExchangeSpec } from "../../model/exchange-rules.ts";
import type { FieldTable } from "../../model/field-table.ts";
import { checkPolicyDefinition } from "../../model/policy-definition.ts";
import { adoptedTopicOf, belongsToClient, checkQueueSpec, queueRulesOf } from "../../model/queue-rules.ts";
import { jsonOfTable, tableOfJson } from "../../model/table-json.ts";
import {
  type AmqpName,
  type BindingSpec,
  EXCHANGE_TYPES,
  type ExchangeSpec,
  type PolicySpec,
  QUEUE_TYPES,
} from "../../model/topology.ts";
import { changedDetails, checkDetails, detailsIn, hasDetails, NO_DETAILS } from "../../model/vhost-details.ts";
import { checkPolicyPattern, revised } from "../../state/policy-table.ts";
import { topicNamesFor } from "../../state/queue-topic.ts";
import { amqpObjects } from "./amqp-objects.ts";
import { hasLimits, policyLosses } from "./policy-losses.ts";

type Named = { readonly vhost?: string; readonly name: string };

const name = text("The name of the object.");
const vhost = text("The virtual host. Default: /.");
const durable = flag("Default: true.");
const argumentTable = table("The arguments, as a client declares them.", anyJson);

const at = ({ vhost = "/", name }: Named): AmqpName => ({ vhost, name });
const labelOf = (kind: string, { vhost = "/", name }: Named): string =>
  `${kind} ${inlineYaml(name)} in ${inlineYaml(vhost)}`;
const hostOf = ({ vhost = "/" }: Pick<Named, "vhost">): string[] =>
  vhost === "/" ? [] : [virtualHosts.label({ name: vhost })];
const withJson = <Spec extends { readonly arguments: FieldTable }>(spec: Spec) => ({
  ...(spec as Omit<Spec, "arguments">),
  arguments: jsonOfTable(spec.arguments),
});
const seeing = (...resources: readonly ("exchange" | "queue")[]) => ({
  toSeeAll: (["vhost", ...resources] as const).map((resource) => may("describe", resource, "*")),
});

function checkLength(setting: string, given: string, min = 1): void {
  const bytes = Buffer.byteLength(given);
  if (bytes < min || bytes > amqpLimits.nameBytes)
    refuseSetting(setting, `has ${bytes} bytes; use ${min} to ${amqpLimits.nameBytes}`);
}

function checkOwnName(entry: Named): void {
  checkLength("name", entry.name);
  if (isBuiltIn(entry))
    refuseSetting("name", "begins with amq., which is reserved; remove the entry, or use another name");
}

function refuseChange({ differences: [first] }: Comparison<unknown, unknown>): void {
  if (first !== undefined)
    refuseSetting(
      first.setting,
      `is ${inlineYaml(first.before ?? "none")} in the cluster, and cannot change; use a new name`,
    );
}

/** Leaves out the auto-delete and server-named queues with their bindings, which a file must neither list nor prune. */
async function declaredObjects({ once }: Cluster) {
  const objects = await once(amqpObjects);
  return finish(lastingObjects({ ...objects, queue: objects.queue.filter((queue) => !belongsToClient(queue)) }));
}

const vhostShape = record(
  { name },
  {
    defaultQueueType: choice("The type of later queues that name none. Default: classic.", QUEUE_TYPES),
    description: text("A text for people."),
    tags: text("Texts for people, separated by commas."),
    maxConnections: count("The maximum number of AMQP connections in the whole cluster. Default: -1, no limit."),
    maxQueues: count("The maximum number of queues. Default: -1, no limit."),
  },
);

export const virtualHosts: Section<ValueOf<typeof vhostShape>> = {
  key: "virtualHosts",
  description: "The virtual hosts of AMQP besides /.",
  shape: vhostShape,
  ...seeing(),
  label: ({ name }) => `virtual host ${inlineYaml(name)}`,
  check(vhost) {
    checkLength("name", vhost.name);
    checkDetails(vhost);
  },
  list: async ({ once }) =>
    (await once(amqpObjects)).vhost.map(({ name, defaultQueueType, ...details }) => ({
      name,
      ...(detailsIn(details) as Partial<ValueOf<typeof vhostShape>>),
      ...ifGiven("defaultQueueType", defaultQueueType),
    })),
  isInternal: ({ name }) => name === "/",
  hasOwnSettings: (vhost) => vhost.defaultQueueType !== undefined || hasDetails(vhost),
  compare: ({ wanted, found }) =>
    differencesOf(vhostShape, { wanted, found: { defaultQueueType: "classic", ...NO_DETAILS, ...found } }),
  // A virtual host may have more queues than its limit, so a new or lower limit follows them.
  interim: ({ maxQueues = -1, ...others }, found) =>
    maxQueues >= 0 && maxQueues < (found?.maxQueues ?? Number.POSITIVE_INFINITY) ? others : undefined,
  set({ wanted, found }, { quire }) {
    const needs = [onVhost("create", wanted.name), ...(found === undefined ? [] : [onVhost("alter", wanted.name)])];
    const { maxConnections, maxQueues } = changedDetails(found ?? {}, wanted);
    if ((maxConnections ?? maxQueues) !== undefined) needs.push({ operation: "alter", resource: "cluster", name: "" });
    return { needs, run: () => quire.amqp().declare("vhost", wanted) };
  },
  remove: ({ name }, { quire }) => ({
    needs: [onVhost("delete", name)],
    run: () => quire.amqp().delete("vhost", { name }),
  }),
};

const policyShape = record(
  {
    name,
    pattern: text("A regular expression for names."),
    definition: table("All keys of the policy, such as message-ttl.", anyJson),
  },
  {
    vhost,
    applyTo: choice("Default: all.", ["all", "exchanges", "queues", "classic_queues", "quorum_queues", "streams"]),
    priority: count("Of the matching policies, the highest applies.", {
      min: Number.MIN_SAFE_INTEGER,
      max: Number.MAX_SAFE_INTEGER,
    }),
  },
);
type Policy = ValueOf<typeof policyShape>;
const policySpec = (policy: Policy): PolicySpec => ({ vhost: "/", applyTo: "all", priority: 0, ...policy });

export const policies: Section<Policy> = {
  key: "policies",
  description: "The policies of AMQP queues and exchanges.",
  shape: policyShape,
  ...seeing("queue"),
  refersTo: [virtualHosts],
  label: (policy) => labelOf("policy", policy),
  check(policy) {
    checkLength("name", policy.name);
    checkPolicyDefinition(policySpec(policy));
    checkPolicyPattern(policySpec(policy));
  },
  list: async ({ once }) => (await once(amqpObjects)).policy,
  uses: hostOf,
  // An exception is in force before the general policy is.
  rank: ({ priority = 0 }) => -priority,
  async set({ wanted, found }, cluster) {
    const policy = policySpec({ ...found, ...wanted });
    const losses = await policyLosses(cluster, policy.vhost, (draft) => draft.set(revised(policy)));
    return {
      needs: [onVhost("alter", policy.vhost)],
      losses,
      run: () => cluster.quire.amqp().declare("policy", policy),
    };
  },
  async remove(found, cluster) {
    const policy = at(found);
    const losses = await policyLosses(cluster, policy.vhost, (draft) => draft.delete(policy.name));
    return {
      needs: [onVhost("alter", policy.vhost)],
      losses,
      run: () => cluster.quire.amqp().delete("policy", policy),
    };
  },
};

const exchangeShape = record(
  { name },
  {
    vhost,
    type: choice("Default: direct.", EXCHANGE_TYPES),
    durable,
    autoDelete: flag("Whether the exchange is deleted with its last binding."),
    internal: flag("Whether only other exchanges may publish to it."),
    arguments: argumentTable,
  },
);
type Exchange = ValueOf<typeof exchangeShape>;
const exchangeSpec = (exchange: Exchange): ExchangeSpec => ({
  ...({ vhost: "/", type: "direct", durable: true, autoDelete: false, internal: false } as const),
  ...exchange,
  arguments: tableOfJson(exchange.arguments ?? {}),
});

export const exchanges: Section<Exchange> = {
  key: "exchanges",
  description: "AMQP exchanges, without the built-in ones.",
  shape: exchangeShape,
  ...seeing("exchange"),
  refersTo: [virtualHosts],
  label: (exchange) => labelOf("exchange", exchange),
  check(exchange) {
    checkOwnName(exchange);
    checkExchangeSpec(exchangeSpec(exchange));
  },
  list: async ({ once }) => (await once(amqpObjects)).exchange.map(withJson),
  uses: hostOf,
  set(comparison, { quire }) {
    refuseChange(comparison);
    return {
      needs: [onExchange("create", at(comparison.wanted))],
      run: () => quire.amqp().declare("exchange", comparison.wanted),
    };
  },
  remove: (found, { quire }) => ({
    needs: [onExchange("delete", at(found))],
    run: () => quire.amqp().delete("exchange", at(found)),
  }),
};

const queueShape = record(
  { name },
  {
    vhost,
    durable,
    arguments: argumentTable,
    attach: record(
      { topic: text("An existing topic that holds the messages.") },
      { group: text("Its queue group whose jobs are the messages.") },
    ),
  },
);
type Queue = ValueOf<typeof queueShape>;
type FoundQueue = Queue & Pick<AmqpQueuePlace, "topic" | "group" | "ownsTopic"> & { readonly hasDefaultType: boolean };

export const amqpQueues: Section<Queue, FoundQueue> = {
  key: "amqpQueues",
  description: "AMQP queues and streams, without the temporary ones.",
  shape: queueShape,
  ...seeing("queue"),
  refersTo: [virtualHosts, topics, queueGroups],
  label: (queue) => labelOf("AMQP queue", queue),
  check(queue) {
    checkOwnName(queue);
    const spec = {
      ...at(queue),
      durable: queue.durable ?? true,
      exclusive: false,
      autoDelete: false,
      arguments: tableOfJson(queue.arguments ?? {}),
    };
    checkQueueSpec(spec);
  },
  async list(cluster) {
    const objects = await declaredObjects(cluster);
    const typed = new Set(
      objects.vhost.flatMap(({ name, defaultQueueType }) => (defaultQueueType === undefined ? [] : name)),
    );
    return objects.queue.map((queue) => {
      const { topic = "", group, ownsTopic } = queue;
      const hasDefaultType = typed.has(queue.vhost);
      // An export names the type, because the queue may be older than the default.
      const table = { ...jsonOfTable(queue.arguments), ...(hasDefaultType && { "x-queue-type": queue.type }) };
      return {
        ...queue,
        hasDefaultType,
        arguments: table,
        ...(!ownsTopic && !adoptedTopicOf(queue.arguments) && { attach: { topic, ...ifGiven("group", group) } }),
      };
    });
  },
  compare({ wanted, found, differences }) {
    if (!found.hasDefaultType || wanted.arguments === undefined || "x-queue-type" in wanted.arguments)
      return differences;
    const { "x-queue-type": _, ...others } = found.arguments ?? {};
    return differencesOf(queueShape, { wanted, found: { ...found, arguments: others } });
  },
  uses(queue) {
    const { topic = adoptedTopicOf(tableOfJson(queue.arguments ?? {})), group } = queue.attach ?? {};
    if (topic === undefined) return hostOf(queue);
    return [
      ...hostOf(queue),
      topicLabel(topic),
      ...(group === undefined ? [] : [queueGroups.label({ name: group, topic })]),
    ];
  },
  // The topic gets this name if it is free.
  createsWith: (queue) => topicLabel(topicNamesFor(at(queue), { mayNameTopic: true, topicId: "" })[0] ?? ""),
  deletesWith({ topic = "", group, ownsTopic }) {
    if (ownsTopic) return topicLabel(topic);
    return group === undefined ? undefined : queueGroups.label({ name: group, topic });
  },
  async attachedGroups({ once }) {
    const attached = (await once(amqpObjects)).queue.filter(
      (queue) => !queue.ownsTopic && !adoptedTopicOf(queue.arguments),
    );
    return attached.flatMap(({ topic = "", group }) =>
      group === undefined ? [] : queueGroups.label({ name: group, topic }),
    );
  },
  async set(comparison, planning) {
    refuseChange(comparison);
    const { wanted } = comparison;
    const { deadLetterExchange } = queueRulesOf(tableOfJson(wanted.arguments ?? {}));
    const forDeadLetters =
      deadLetterExchange === undefined
        ? []
        : [onQueue("read", at(wanted)), onExchange("write", { ...at(wanted), name: deadLetterExchange })];
    const { topic = "", group = "" } = wanted.attach ?? {};
    const attached = queueGroups.label({ name: group, topic });
    const limitsJobs =
      planning.found(queueGroups).has(attached) &&
      (await hasLimits(planning, at(wanted), tableOfJson(wanted.arguments ?? {})));
    const losses = limitsJobs ? [`The limits of the queue can discard the jobs of ${attached}.`] : [];
    return {
      needs: [onQueue("create", at(wanted)), ...forDeadLetters],
      losses,
      run: () => planning.quire.amqp().declare("queue", wanted),
    };
  },
  remove: (found, { quire }) => ({
    needs: [onQueue("delete", at(found))],
    run: () => quire.amqp().delete("queue", at(found)),
  }),
};

const bindingShape = record(
  { source: text("The name of an exchange."), destination: text("The name of a queue or an exchange.") },
  {
    vhost,
    destinationType: choice("Default: queue.", ["queue", "exchange"]),
    routingKey: text("Default: empty."),
    arguments: argumentTable,
  },
);
type Binding = ValueOf<typeof bindingShape>;
const bindingSpec = (binding: Binding): BindingSpec => ({
  ...({ vhost: "/", destinationType: "queue", routingKey: "" } as const),
  ...binding,
  arguments: tableOfJson(binding.arguments ?? {}),
});

const BUILT_IN = /^amq\.(direct|fanout|topic|headers|match)$/;

function toBind({ vhost = "/", source, destination, destinationType }: Binding) {
  return [
    onExchange("read", { vhost, name: source }),
    (destinationType === "exchange" ? onExchange : onQueue)("write", { vhost, name: destination }),
  ];
}

export const bindings: Section<Binding> = {
  key: "bindings",
  description: "The bindings of AMQP exchanges.",
  shape: bindingShape,
  ...seeing("exchange", "queue"),
  refersTo: [virtualHosts, exchanges, amqpQueues],
  label: (binding) => `binding ${bindingName(bindingSpec(binding))} in ${inlineYaml(binding.vhost ?? "/")}`,
  check({ source, routingKey = "" }) {
    checkLength("source", source);
    checkLength("routingKey", routingKey, 0);
  },
  list: async (cluster) => (await declaredObjects(cluster)).binding.filter(({ source }) => source !== "").map(withJson),
  uses({ vhost = "/", source, destination, destinationType }) {
    const exchange = (name: string): string[] =>
      BUILT_IN.test(name) ? hostOf({ vhost }) : [exchanges.label({ vhost, name })];
    return [
      ...exchange(source),
      ...(destinationType === "exchange" ? exchange(destination) : [amqpQueues.label({ vhost, name: destination })]),
    ];
  },
  set({ wanted }, planning) {
    const spec = bindingSpec(wanted);
    const label = exchanges.label({ vhost: spec.vhost, name: spec.source });
    const source = planning.found(exchanges).get(label) ?? planning.wanted(exchanges).get(label);
    if (source !== undefined) checkBinding(exchangeSpec(source), spec);
    return { needs: toBind(wanted), run: () => planning.quire.amqp().declare("binding", wanted) };
  },
  remove: (found, { quire }) => ({ needs: toBind(found), run: () => quire.amqp().delete("binding", found) }),
};
