/**
 * Imports virtual hosts, policies, exchanges, queues and bindings. A dry run makes the same checks as a declaration, as
 * far as they need no change.
 */

import type { Permission } from "../../../../base/access/access.ts";
import { onQueue } from "../../../../base/access/scoped-rule-names.ts";
import { QuireError } from "../../../../base/errors.ts";
import { mapInTurns } from "../../../../base/scheduler/long-lists.ts";
import { runSliced, type Sliced, scan } from "../../../../base/scheduler/sliced.ts";
import { shown } from "../../../../base/shown.ts";
import { sortedJson } from "../../../../base/sorted-json.ts";
import { onExchange, onVhost } from "../../model/amqp-permissions.ts";
import { amqpQueueNotFound, exchangeNotFound, vhostNotFound } from "../../model/amqp-refusals.ts";
import { HASH_ARGUMENTS } from "../../model/consistent-hash.ts";
import { defaultQueueTypeOf, type FileEntry } from "../../model/definitions-file.ts";
import { bindingName, isBuiltIn, keyOfName } from "../../model/descriptions.ts";
import { checkSameArguments } from "../../model/equivalence.ts";
import { checkExchangeSpec, checkSameExchange, isHashing } from "../../model/exchange-rules.ts";
import { checkPolicyDefinition, POLICY_KEYS } from "../../model/policy-definition.ts";
import { belongsToClient, checkQueueSpec, checkSameQueue, isTemporary } from "../../model/queue-rules.ts";
import { tableOfJson } from "../../model/table-json.ts";
import { type AmqpName, type BindingSpec, EXCHANGE_TYPES, type PolicySpec } from "../../model/topology.ts";
import type { AmqpView } from "../../state/amqp-info.ts";
import { amqpOf } from "../../state/local-amqp.ts";
import { checkPolicyPattern } from "../../state/policy-table.ts";
import { isMadeStoredName } from "../temporary/names/queue-names.ts";
import { RESERVED_PREFIX } from "../topology/requests.ts";
import type { TopologyCall } from "../topology-port.ts";
import { checkNames } from "./change-objects.ts";
import { type Decision, EXISTS, type Importing, joined, type Step, skipped } from "./import-step.ts";

export const vhostSteps = (importing: Importing): Step[] =>
  importing.file.vhosts.map((entry) => ({
    kind: "vhost",
    vhost: "",
    name: entry.name,
    decide: async () => noted(await decideVhost(importing, entry), lostOfVhost(entry)),
  }));

const noted = (decision: Decision, note: string | false): Decision => ({
  ...decision,
  reason: joined(decision.reason, note),
});

const KEPT_METADATA = ["default_queue_type", "description", "tags"];

function lostOfVhost({ metadata }: FileEntry<"vhosts">): string | false {
  const isSet = (value: unknown): boolean => (Array.isArray(value) ? value.length > 0 : Boolean(value));
  const lost = Object.keys(metadata).filter((key) => !KEPT_METADATA.includes(key) && isSet(metadata[key]));
  return lost.length > 0 && `Quire does not keep its ${lost.join(", ")}`;
}

/** Quire stores these arguments of an imported queue, which have an effect only in RabbitMQ. */
const IGNORED_ARGUMENTS = [
  "x-initial-cluster-size",
  "x-max-in-memory-bytes",
  "x-max-in-memory-length",
  "x-message-deduplication",
  "x-queue-leader-locator",
  "x-queue-master-locator",
  "x-quorum-initial-group-size",
  "x-quorum-target-group-size",
  "x-stream-filter-size-bytes",
];

function lostOfQueue(queue: FileEntry<"queues">): string | false {
  const ignored = IGNORED_ARGUMENTS.filter((name) => name in queue.arguments);
  return ignored.length > 0 && `Quire ignores ${ignored.join(", ")}`;
}

async function decideVhost(importing: Importing, entry: FileEntry<"vhosts">): Promise<Decision> {
  const { topology } = importing.routing.amqp;
  const { name } = entry;
  const type = defaultQueueTypeOf(entry) ?? "classic";
  const present = topology.defaultQueueType(name);
  if (present !== undefined)
    return present === (defaultQueueTypeOf(entry) ?? present)
      ? EXISTS
      : { outcome: "conflict", reason: `its default queue type is ${present} in the cluster` };
  const added = type === "classic" ? undefined : type;
  const exists = topology.hasVhost(name);
  if (exists && added === undefined) return EXISTS;
  checkNames({ kind: "vhost", spec: { name } });
  const needed = [onVhost("create", name), ...(exists ? [onVhost("alter", name)] : [])];
  const created = await creation(importing, needed, (by) =>
    topology.createVhost(name, by, { defaultQueueType: added }),
  );
  return { ...created, reason: exists ? `it exists, and gets the default queue type ${type}` : "" };
}

export const policySteps = (importing: Importing): Step[] =>
  importing.file.policies.map((entry) => ({
    kind: "policy",
    vhost: entry.vhost,
    name: entry.name,
    decide: () => decidePolicy(importing, entry),
  }));

async function decidePolicy(
  importing: Importing,
  { "apply-to": applyTo, ...rest }: FileEntry<"policies">,
): Promise<Decision> {
  const { amqp } = importing.routing;
  const spec: PolicySpec = { ...rest, applyTo: applyTo as PolicySpec["applyTo"] };
  const ignored = Object.keys(spec.definition).filter((key) => !POLICY_KEYS.includes(key));
  const reason = joined(ignored.length > 0 && `Quire ignores ${ignored.join(", ")}`);
  checkVhost(importing, spec);
  const present = amqp.topology.policies(spec.vhost).find(({ name }) => name === spec.name);
  if (present === undefined) {
    checkNames({ kind: "policy", spec });
    checkPolicyDefinition(spec);
    checkPolicyPattern(spec);
    return {
      ...(await creation(importing, [onVhost("alter", spec.vhost)], (by) => amqp.topology.setPolicy(spec, by))),
      reason,
    };
  }
  const other = (["pattern", "applyTo", "priority", "definition"] as const).find(
    (field) => sortedJson(present[field]) !== sortedJson(spec[field]),
  );
  return other === undefined
    ? { ...EXISTS, reason }
    : { outcome: "conflict", reason: `its ${other} is ${shown(present[other])} in the cluster` };
}

export const exchangeSteps = (importing: Importing): Step[] =>
  importing.file.exchanges.map((entry) => ({
    kind: "exchange",
    vhost: entry.vhost,
    name: entry.name,
    decide: () => decideExchange(importing, entry),
  }));

async function decideExchange(importing: Importing, entry: FileEntry<"exchanges">): Promise<Decision> {
  const { topology } = importing.routing.amqp;
  const { vhost, name, durable, internal, auto_delete: autoDelete } = entry;
  const type = EXCHANGE_TYPES.find((each) => each === entry.type);
  checkVhost(importing, entry);
  if (isBuiltIn(entry))
    return hasExchange(importing, entry) ? EXISTS : skipped("Quire does not have this exchange of RabbitMQ");
  if (type === undefined) return skipped(`Quire has no exchanges of type ${entry.type}`);
  const spec = { vhost, name, type, durable, autoDelete, internal, arguments: tableOfJson(entry.arguments) };
  const present = topology.exchange(spec);
  if (present !== undefined)
    return compared(() => {
      checkSameExchange(present, spec);
      // A client may declare it again with other arguments, as in RabbitMQ, but an import must not hide the difference.
      if (isHashing(present))
        checkSameArguments("exchange", present, HASH_ARGUMENTS, {
          received: spec.arguments,
          current: present.arguments,
        });
    });
  checkNames({ kind: "exchange", spec });
  checkExchangeSpec(spec);
  return await creation(importing, [onExchange("create", spec)], (by) => topology.declareExchange(spec, by));
}

export function queueSteps(importing: Importing): Step[] {
  const defaults = new Map(importing.file.vhosts.map((vhost) => [vhost.name, defaultQueueTypeOf(vhost)]));
  return importing.file.queues.map((entry) => ({
    kind: "queue",
    vhost: entry.vhost,
    name: entry.name,
    decide: async () => noted(await decideQueue(importing, entry, defaults.get(entry.vhost)), lostOfQueue(entry)),
  }));
}

/** Nobody would read such a queue, and it would store a copy of every matching message. */
const MQTT_SESSION_QUEUE = /^mqtt-subscription-.*qos[01]$/s;

async function decideQueue(
  importing: Importing,
  entry: FileEntry<"queues">,
  defaultOfFile: string | undefined,
): Promise<Decision> {
  const { topology } = importing.routing.amqp;
  const { vhost, name, durable } = entry;
  checkVhost(importing, entry);
  const plain = { vhost, name, durable, exclusive: false, autoDelete: entry.auto_delete, arguments: [] };
  checkNames({ kind: "queue", spec: plain });
  if (isTemporary(plain) || (name.startsWith(RESERVED_PREFIX) && !isMadeStoredName(name)))
    return skipped("this auto-delete or server-named queue is temporary in Quire; its client declares it again");
  if (MQTT_SESSION_QUEUE.test(name))
    return skipped(
      "it is RabbitMQ's queue for an MQTT session; in Quire, that client subscribes again and has a backlog",
    );
  const defaultOfCluster = topology.defaultQueueType(vhost) ?? "classic";
  const type = entry.type || (durable && !belongsToClient(plain) ? (defaultOfFile ?? defaultOfCluster) : "classic");
  const { "x-queue-type": named, ...others } = entry.arguments;
  const chosen = named === undefined || named === "undefined" ? type : named;
  const table = tableOfJson(
    chosen === "classic" && chosen === defaultOfCluster && named !== chosen
      ? others
      : { ...others, "x-queue-type": chosen },
  );
  const spec = { ...plain, arguments: table };
  const present = topology.queue(spec);
  if (present !== undefined) return compared(() => checkSameQueue(present.spec, spec));
  checkQueueSpec(spec);
  return await creation(importing, [onQueue("create", spec)], (by) => topology.declareQueue(spec, by));
}

export async function bindingSteps(importing: Importing): Promise<Step[]> {
  const { routing, file, call } = importing;
  const lane = routing.scheduler.of(call);
  const specs = await mapInTurns(lane, file.bindings, bindingOf);
  const present = await runSliced(lane, presentNames(amqpOf(routing.view), specs));
  return await mapInTurns(lane, specs, (spec) => {
    const vhost = spec.vhost;
    const name = bindingName(spec);
    return {
      kind: "binding",
      vhost,
      name,
      decide: () => (present.has(keyOfName({ vhost, name })) ? EXISTS : decideBinding(importing, spec)),
    };
  });
}

const bindingOf = (entry: FileEntry<"bindings">): BindingSpec => ({
  vhost: entry.vhost,
  source: entry.source,
  destination: entry.destination,
  destinationType: entry.destination_type as BindingSpec["destinationType"],
  routingKey: entry.routing_key,
  arguments: tableOfJson(entry.arguments),
});

/**
 * Returns the names of the existing bindings. JSON has lost the types of the arguments, so the comparison with existing
 * bindings must ignore them.
 */
function* presentNames(stored: AmqpView, specs: readonly BindingSpec[]): Sliced<Set<string>> {
  const routingKeys = new Set<string>();
  const siblings = new Set<Iterable<BindingSpec>>();
  const names = new Set<string>();
  yield* scan(specs, (spec) => {
    routingKeys.add(spec.routingKey);
    // `decideBinding` refuses other types.
    if (spec.destinationType === "queue" || spec.destinationType === "exchange") siblings.add(stored.bindingsTo(spec));
  });
  for (const bindings of siblings) {
    yield* scan(bindings, (each) => {
      if (routingKeys.has(each.routingKey)) names.add(keyOfName({ vhost: each.vhost, name: bindingName(each) }));
    });
    yield;
  }
  return names;
}

async function decideBinding(importing: Importing, spec: BindingSpec): Promise<Decision> {
  const { topology } = importing.routing.amqp;
  const { vhost, destinationType } = spec;
  checkVhost(importing, spec);
  checkNames({ kind: "binding", spec });
  if (spec.source === "") return skipped("every queue is bound to the default exchange by its name");
  const ends = [
    { kind: "exchange", vhost, name: spec.source },
    { kind: destinationType, vhost, name: spec.destination },
  ] as const;
  for (const end of ends) {
    const outcome = importing.outcomeOf(end);
    if (outcome === "skipped" || outcome === "failed") return skipped(`${end.kind} ${end.name} is not imported`);
    // A binding has another meaning on an exchange of another type.
    if (outcome === "conflict" && end === ends[0])
      return skipped(`exchange ${end.name} differs from that in the definitions`);
    if (
      outcome !== undefined ||
      (end.kind === "queue" ? topology.queue(end) !== undefined : hasExchange(importing, end))
    )
      continue;
    if (isBuiltIn(end)) return skipped(`Quire does not have the ${end.kind} ${end.name}`);
    throw end.kind === "queue" ? amqpQueueNotFound(end) : exchangeNotFound(end);
  }
  const needed = [onExchange("read", ends[0]), (destinationType === "queue" ? onQueue : onExchange)("write", ends[1])];
  return await creation(importing, needed, (by) => topology.bind(spec, by));
}

/**
 * Whether the exchange exists, or will exist. In a dry run, a new virtual host does not exist yet. It will have the
 * same built-in exchanges as every other one.
 */
function hasExchange({ routing: { amqp } }: Importing, { vhost, name }: AmqpName): boolean {
  const shownBy = amqp.topology.hasVhost(vhost) || !isBuiltIn({ name }) ? vhost : (amqp.topology.vhosts()[0] ?? vhost);
  return amqp.topology.exchange({ vhost: shownBy, name }) !== undefined;
}

export function checkVhost({ routing, outcomeOf }: Importing, { vhost }: { readonly vhost: string }): void {
  if (!routing.amqp.topology.hasVhost(vhost) && outcomeOf({ kind: "vhost", vhost: "", name: vhost }) !== "created")
    throw vhostNotFound(vhost);
}

/** Checks the permissions already, so that a dry run reports what is missing. */
async function creation(
  { call }: Importing,
  needed: readonly Permission[],
  create: (by: TopologyCall) => Promise<unknown>,
): Promise<Decision> {
  await call.require(needed);
  return { outcome: "created", reason: "", create: () => create({ call, connection: undefined }) };
}

function compared(checkSame: () => void): Decision {
  try {
    checkSame();
    return EXISTS;
  } catch (thrown) {
    if (!(thrown instanceof QuireError)) throw thrown;
    return { outcome: "conflict", reason: thrown.message };
  }
}
