/**
 * Checks and records the authors of routes when they are declared.
 *
 * A route without authors never gets one. Clients declare at every start, and must not be able to tie an
 * administrator's route to their own permissions.
 */

import { implied, type Permission } from "../../../../base/access/access.ts";
import { type Authors, joinAuthors } from "../../../../base/access/authors.ts";
import { mapSliced, runSliced, type Sliced, visitEach } from "../../../../base/scheduler/sliced.ts";
import { fieldOf, stringOf } from "../../model/field-table.ts";
import { pack } from "../../model/packed.ts";
import { ALTERNATE_EXCHANGE } from "../../model/policy-definition.ts";
import { queueRulesOf } from "../../model/queue-rules.ts";
import type { AmqpName, BindingSpec, PolicySpec, StoredQueueInfo } from "../../model/topology.ts";
import type { AuthoredObject } from "../../state/amqp-info.ts";
import { amqpOf } from "../../state/local-amqp.ts";
import { checkPolicyPattern, PolicyTable, revised } from "../../state/policy-table.ts";
import type { KnownTopology } from "../topology/known-topology.ts";
import { change } from "../topology/requests.ts";
import type { TopologyCall } from "../topology-port.ts";
import { checkPolicyChange, REMOVING_KEYS } from "./denied-changes.ts";
import { allowsInSlices, requireInSlices } from "./many-permissions.ts";
import { directsDeadLetters, toAlternate, toDeadLetter, toUseQueue } from "./route-needs.ts";

export const authorsFor = ({ routing }: KnownTopology, { call, authors }: TopologyCall): Authors =>
  authors ?? routing.authorRights.authorsFor(call.caller);

/**
 * A repeated declaration needs fewer permissions than the first. The caller becomes an author only if it has all of
 * them.
 */
async function join(
  known: KnownTopology,
  object: AuthoredObject,
  present: Authors,
  needed: readonly Permission[],
  by: TopologyCall,
): Promise<void> {
  const authors = authorsFor(known, by);
  if (joinAuthors(present, authors) !== present && known.routing.authorRights.allows(authors, needed))
    await change(known, { kind: "join-authors", object, authors }, by);
}

export async function joinQueueAuthors(
  known: KnownTopology,
  { vhost, name }: AmqpName,
  by: TopologyCall,
): Promise<void> {
  const amqp = amqpOf(known.routing.view);
  const queue = amqp.queue({ vhost, name });
  if (queue?.authors !== undefined)
    await join(
      known,
      { vhost, name, id: queue.id },
      queue.authors,
      toDeadLetter(amqp, queue, queue.rules.deadLetterExchange ?? ""),
      by,
    );
}

export async function joinExchangeAuthors(
  known: KnownTopology,
  { vhost, name }: AmqpName,
  by: TopologyCall,
): Promise<void> {
  const exchange = known.exchange({ vhost, name });
  if (exchange?.authors === undefined) return;
  const needed = toAlternate(exchange, stringOf(fieldOf(exchange.arguments, ALTERNATE_EXCHANGE)) ?? "");
  await join(known, { vhost, name, id: exchange.id }, exchange.authors, needed, by);
}

/** The caller has the permissions of the binding. */
export async function joinBindingAuthors(known: KnownTopology, binding: BindingSpec, by: TopologyCall): Promise<void> {
  const present = amqpOf(known.routing.view).binding(binding)?.authors;
  if (present !== undefined) await join(known, pack(binding), present, [], by);
}

/**
 * Returns a policy with its authors. A new or changed one needs the permissions for the stored objects that it governs
 * now. Later objects are checked when their messages move. @throws QuireError PERMISSION_DENIED, PRECONDITION_FAILED
 */
export async function authoredPolicy(known: KnownTopology, policy: PolicySpec, by: TopologyCall): Promise<PolicySpec> {
  const lane = known.routing.scheduler.of(by.call);
  const needed = by.call.permissions === undefined ? [] : await runSliced(lane, toApply(known, policy));
  const present = known.policies(policy.vhost).find(({ name }) => name === policy.name);
  const authors = authorsFor(known, by);
  if (present !== undefined && contentOf(present) === contentOf(policy)) {
    const isAllowed = await runSliced(lane, allowsInSlices(known.routing.authorRights, authors, needed));
    return { ...policy, authors: isAllowed ? joinAuthors(present.authors, authors) : present.authors };
  }
  const via = `policy '${policy.name}'`;
  const named = mapSliced(needed, (permission) => ({ ...permission, via }));
  await requireInSlices(by.call, lane, await runSliced(lane, named));
  await checkPolicyChange(known.routing, policy, policy, by.call);
  return { ...policy, authors };
}

const contentOf = ({ pattern, applyTo, priority, definition }: PolicySpec): string =>
  JSON.stringify([pattern, applyTo, priority, Object.entries(definition).sort()]);

export function* toApply(
  { routing: { view } }: Pick<KnownTopology, "routing">,
  given: PolicySpec,
): Sliced<Permission[]> {
  checkPolicyPattern(given);
  const amqp = amqpOf(view);
  const policy = revised(given);
  const table = new PolicyTable();
  yield* visitEach(amqp.policies(policy.vhost), (other) => other.priority >= policy.priority && table.set(other));
  const matches = table.set(policy);
  const governs: typeof matches = (target, name) => matches(target, name) && table.policyFor(target, name) === policy;
  const toGovern = (queue: StoredQueueInfo): Permission[] => {
    const { deadLetterExchange } = queueRulesOf(queue.arguments, policy);
    if (deadLetterExchange !== undefined && directsDeadLetters(policy, queue))
      return toDeadLetter(amqp, queue, deadLetterExchange);
    return REMOVING_KEYS.some((key) => key in policy.definition) ? toUseQueue(amqp, "read", queue).map(implied) : [];
  };
  const needed: Permission[] = [];
  yield* visitEach(amqp.queues(policy.vhost), (queue) => {
    if (governs(queue.rules.type, queue.name)) needed.push(...toGovern(queue));
  });
  const alternate = policy.definition[ALTERNATE_EXCHANGE];
  if (typeof alternate !== "string") return needed;
  yield* visitEach(amqp.exchanges(policy.vhost), (exchange) => {
    const { name, arguments: own } = exchange;
    if (name !== "" && fieldOf(own, ALTERNATE_EXCHANGE) === undefined && governs("exchange", name))
      needed.push(...toAlternate(exchange, alternate));
  });
  return needed;
}
