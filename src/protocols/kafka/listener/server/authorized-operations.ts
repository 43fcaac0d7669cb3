import type { CoreResource, Operation } from "../../../../base/access/access.js";
import type { CallContext } from "../../../../base/call-context.js";

/**
 * Kafka's number of each operation that a resource has, and the operation of Quire that allows it. 10 and 11 describe
 * and alter configurations.
 */
const OPERATIONS: Readonly<Record<Exclude<CoreResource, "producer">, Readonly<Record<number, Operation>>>> = {
  topic: { 3: "read", 4: "write", 5: "create", 6: "delete", 7: "alter", 8: "describe", 10: "describe", 11: "alter" },
  group: { 3: "read", 6: "delete", 8: "describe" },
  cluster: { 7: "alter", 8: "describe", 10: "describe", 11: "alter" },
};

/** Returns the set of bits with which a response says what the caller may do with a resource. */
export function authorizedOperations(
  { permissions }: CallContext,
  resource: keyof typeof OPERATIONS,
  name: string,
): number {
  let bits = 0;
  for (const [bit, operation] of Object.entries(OPERATIONS[resource]))
    if (permissions?.allows({ operation, resource, name }) ?? true) bits |= 1 << Number(bit);
  return bits;
}
