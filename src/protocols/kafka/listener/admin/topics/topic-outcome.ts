import { QuireError } from "../../../../../base/errors.ts";
import { ErrorCode } from "../../../protocol/error-codes.ts";
import { type Outcome, outcomeOf } from "../refusal.ts";

const BY_FIELD: Readonly<Record<string, number>> = {
  partitions: ErrorCode.INVALID_PARTITIONS,
  placements: ErrorCode.INVALID_REPLICA_ASSIGNMENT,
};

/** Like `outcomeOf`, with Kafka's codes for the controller's refusals of topics. */
export function topicOutcomeOf(thrown: unknown): Outcome {
  const outcome = outcomeOf(thrown);
  if (!(thrown instanceof QuireError)) return outcome;
  // Assignments of new partitions, changes of the replication factor and deletions by id are not forwarded, so the gRPC
  // methods need no new fields. Clients look up the controller after this code, and ask there.
  if (thrown.reason === "UNSUPPORTED") return { ...outcome, errorCode: ErrorCode.NOT_CONTROLLER };
  return { ...outcome, errorCode: BY_FIELD[thrown.fields[0]?.field ?? ""] ?? outcome.errorCode };
}
