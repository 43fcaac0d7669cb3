/** The decisions in which Kafka's ACLs are finer than the permissions of Quire's own calls. */
import { implied, type Operation, type Resource } from "../../../../base/access/access.ts";
import type { KafkaCall } from "../server/api.ts";
import { need } from "./admin-steps.ts";

/** Decides by the known rules, and writes no audit line. */
export function seesConfigs({ permissions }: KafkaCall, resource: Resource, name = ""): boolean {
  return permissions?.allows({ operation: "describe-configs", resource, name }) ?? true;
}

/** @throws QuireError PERMISSION_DENIED */
export async function needConfigs(call: KafkaCall, resource: Resource, name = ""): Promise<void> {
  if (!seesConfigs(call, resource, name)) await need(call, "describe-configs", resource, name);
}

/**
 * Checks a part of `alter`. Returns the call with which the change is made.
 *
 * @throws QuireError PERMISSION_DENIED
 */
export async function needToAlter(
  call: KafkaCall,
  part: Extract<Operation, "alter-configs" | "add-partitions">,
  { resource, name = "" }: { readonly resource: Resource; readonly name?: string },
): Promise<KafkaCall> {
  if (call.permissions?.allows({ operation: part, resource, name }) === false)
    await need(call, "alter", resource, name);
  await need(call, part, resource, name);
  return call.permissions?.allows({ operation: "alter", resource, name }) === false ? asDecided(call) : call;
}

/**
 * Returns the call with which a topic is created, or undefined if the caller may not. CREATE on the cluster allows
 * every topic that is not denied.
 */
export async function callToCreate(call: KafkaCall, name: string): Promise<KafkaCall | undefined> {
  const { permissions } = call;
  const isOfCluster = permissions?.allows({ operation: "create-topics", resource: "cluster", name: "" });
  const ofTopic = { operation: "create", resource: "topic", name } as const;
  if (isOfCluster && !permissions?.allows(ofTopic) && permissions?.allows(implied(ofTopic))) return asDecided(call);
  return (await call.may("create", "topic", name)) ? call : undefined;
}

/**
 * Returns a call that is forwarded without its user, because the controller would ask for the wider permission of
 * Quire's call. The checks on this broker and its audit line keep the user.
 */
const asDecided = (call: KafkaCall): KafkaCall => ({
  ...call,
  caller: { principal: undefined, address: call.caller.address },
});
