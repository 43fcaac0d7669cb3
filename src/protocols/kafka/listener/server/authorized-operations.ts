import type { CoreResource, Operation } from "../../../../base/access/access.ts";
import { OPERATIONS } from "../../model/acl.ts";
import { seesConfigs } from "../admin/finer-rights.ts";
import type { KafkaCall } from "./api.ts";

/** The operations that Kafka reports for each kind of resource, besides DESCRIBE_CONFIGS. */
const REPORTED: Readonly<Record<Exclude<CoreResource, "producer">, readonly Exclude<Operation, "impersonate">[]>> = {
  topic: ["read", "write", "create", "delete", "add-partitions", "describe", "alter-configs"],
  group: ["read", "delete", "describe", "alter-configs"],
  cluster: ["create-topics", "alter", "describe", "alter-configs", "cluster-action", "idempotent-write"],
};

/** Returns the set of bits with which a response says what the caller may do with a resource. */
export function authorizedOperations(call: KafkaCall, resource: keyof typeof REPORTED, name: string): number {
  let bits = seesConfigs(call, resource, name) ? 1 << OPERATIONS["describe-configs"] : 0;
  for (const operation of REPORTED[resource])
    if (call.permissions?.allows({ operation, resource, name }) ?? true) bits |= 1 << OPERATIONS[operation];
  return bits;
}
