/** The enums of quire/v1/group.proto. */
import type { PartitionWait } from "../../base/topics/partition-wait.ts";
import type { PartitionWaitMessage } from "../generated/messages.ts";

export const AssignmentStrategyCode = { unspecified: 0, range: 1, uniform: 2, sticky: 3 } as const;
export const GroupStateCode = { unspecified: 0, empty: 1, stable: 2, reconciling: 3 } as const;

/** Leaves out the fields with which protobufjs marks optional ones. */
export const partitionWaitFrom = ({ partition, offset, remaining }: PartitionWaitMessage): PartitionWait => ({
  partition,
  ...(offset !== undefined && { offset }),
  ...(remaining !== undefined && { remaining }),
});
