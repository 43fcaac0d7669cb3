import { shown } from "../../../../base/shown.ts";
import { onCluster } from "../../../../server/routing/needs.ts";
import { amqpLimits } from "../../model/amqp-limits.ts";
import { onVhost } from "../../model/amqp-permissions.ts";
import { preconditionFailed } from "../../model/amqp-refusals.ts";
import { checkPolicyDefinition } from "../../model/policy-definition.ts";
import {
  type AmqpName,
  type PolicySpec,
  QUEUE_TYPES,
  type QueueType,
  type VhostDetails,
  type VhostSpec,
} from "../../model/topology.ts";
import { changedDetails, checkDetails } from "../../model/vhost-details.ts";
import type { AmqpCommand } from "../../state/amqp-info.ts";
import { amqpOf } from "../../state/local-amqp.ts";
import { authoredPolicy } from "../rights/declare-routes.ts";
import { checkPolicyChange, checkVhostDeletion } from "../rights/denied-changes.ts";
import type { TopologyCall } from "../topology-port.ts";
import type { KnownTopology } from "./known-topology.ts";
import { begin, change, checkShortText, checkVhost } from "./requests.ts";

export async function createVhost(
  known: KnownTopology,
  vhost: string,
  by: TopologyCall,
  settings: Omit<VhostSpec, "name"> = {},
): Promise<void> {
  checkShortText("the name of the vhost", vhost, 1);
  await begin(known, [onVhost("create", vhost)], by);
  const command = await detailsCommand(known, vhost, settings, by);
  await createWithType(known, vhost, settings.defaultQueueType, by);
  if (command !== undefined) await change(known, command, by);
}

export async function changeVhost(
  known: KnownTopology,
  vhost: string,
  details: VhostDetails,
  by: TopologyCall,
): Promise<void> {
  await begin(known, [onVhost("describe", vhost)], by);
  checkVhost(known, { vhost });
  const command = await detailsCommand(known, vhost, details, by);
  await (command === undefined ? known.changes.awaitBrokers() : change(known, command, by));
}

/** Undefined if nothing changes. Limits need alter on the cluster, so that a tenant cannot lift its own. */
async function detailsCommand(
  known: KnownTopology,
  vhost: string,
  given: VhostDetails,
  { call }: TopologyCall,
): Promise<AmqpCommand | undefined> {
  checkDetails(given);
  const details = changedDetails(known.vhostDetails(vhost), given);
  if (Object.keys(details).length === 0) return undefined;
  if ((details.maxConnections ?? details.maxQueues) !== undefined) await call.require([onCluster("alter")]);
  if ((details.description ?? details.tags) !== undefined && known.hasVhost(vhost))
    await call.require([onVhost("alter", vhost)]);
  return { kind: "change-vhost", vhost, details };
}

async function createWithType(
  known: KnownTopology,
  vhost: string,
  defaultQueueType: QueueType | undefined,
  by: TopologyCall,
): Promise<void> {
  if (
    defaultQueueType === undefined ||
    defaultQueueType === (amqpOf(known.routing.view).defaultQueueType(vhost) ?? "classic")
  ) {
    await (known.hasVhost(vhost) ? known.changes.awaitBrokers() : change(known, { kind: "create-vhost", vhost }, by));
    return;
  }
  if (!QUEUE_TYPES.includes(defaultQueueType))
    throw preconditionFailed(
      `the default queue type is ${shown(defaultQueueType)}; use one of ${QUEUE_TYPES.join(", ")}`,
    );
  if (known.hasVhost(vhost)) await by.call.require([onVhost("alter", vhost)]);
  await change(known, { kind: "create-vhost", vhost, defaultQueueType }, by);
}

export async function deleteVhost(known: KnownTopology, vhost: string, by: TopologyCall): Promise<void> {
  await begin(known, [onVhost("delete", vhost)], by);
  if (!known.hasVhost(vhost)) return await known.changes.awaitBrokers();
  await checkVhostDeletion(known.routing, vhost, by.call);
  const { view } = known.routing;
  const queuesMax = amqpLimits.deletedQueuesPerCommand;
  for (let left = amqpOf(view).queues(vhost).length; left > queuesMax; left -= queuesMax)
    await change(known, { kind: "delete-vhost", vhost, queuesMax }, by);
  await change(known, { kind: "delete-vhost", vhost }, by);
}

export async function setPolicy(known: KnownTopology, policy: PolicySpec, by: TopologyCall): Promise<void> {
  checkShortText("the name of the policy", policy.name, 1);
  checkPolicyDefinition(policy);
  await begin(known, [onVhost("alter", policy.vhost)], by);
  await change(known, { kind: "set-policy", policy: await authoredPolicy(known, policy, by) }, by);
  known.routing.amqp.ignored.checkPolicy(policy);
}

export async function deletePolicy(known: KnownTopology, { vhost, name }: AmqpName, by: TopologyCall): Promise<void> {
  await begin(known, [onVhost("alter", vhost)], by);
  const exists = known.policies(vhost).some((policy) => policy.name === name);
  if (exists) await checkPolicyChange(known.routing, { vhost, name }, undefined, by.call);
  await (exists ? change(known, { kind: "delete-policy", vhost, name }, by) : known.changes.awaitBrokers());
}
