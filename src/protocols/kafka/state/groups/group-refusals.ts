/** The refusals that name a limit of a coordinator. */
import { kafkaGroupLimits } from "../../../../base/limits.ts";
import type { Refusal } from "./kafka-groups-port.ts";

const REMEDY = "delete groups that are no longer used";

export const tooManyGroups = (refusal: Refusal["refusal"]): Refusal => ({
  refusal,
  message:
    `the coordinator of this group has ${kafkaGroupLimits.groupsPerCoordinator} groups, which is the limit; ` +
    `${REMEDY}`,
});

export const storeFull = (refusal: Refusal["refusal"]): Refusal => ({
  refusal,
  message:
    "the members and offsets at the coordinator of this group would exceed the " +
    `limit of ${kafkaGroupLimits.storedBytesPerCoordinator} bytes; ${REMEDY}`,
});

export const stepTooLarge = (refusal: Refusal["refusal"], bytes: number): Refusal => ({
  refusal,
  message:
    `this change of the group takes ${bytes} bytes; the limit is ${kafkaGroupLimits.stepBytes}; ` +
    "name fewer partitions, or less metadata",
});

export const memoryFull: Refusal = {
  refusal: "GROUP_MAX_SIZE_REACHED",
  message:
    "the members at the coordinator of this group would exceed the limit of " +
    `${kafkaGroupLimits.memberBytesPerCoordinator} bytes; stop some, or use another group id`,
};

/** Kafka accepts offsets for the empty group id, but no members. */
export function checkGroupId(groupId: string, { mayBeEmpty = false } = {}): Refusal | undefined {
  const bytes = Buffer.byteLength(groupId);
  if (bytes <= kafkaGroupLimits.idBytes && (bytes > 0 || mayBeEmpty)) return undefined;
  return {
    refusal: "INVALID_GROUP_ID",
    message: `the group id has ${bytes} bytes; it must have 1 to ${kafkaGroupLimits.idBytes}`,
  };
}
