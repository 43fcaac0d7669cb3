import type { CallContext } from "../base/call-context.ts";
import { QuireError } from "../base/errors.ts";
import type { GroupDescription, GroupPlace, GroupSummary } from "../server/routing/group-description.ts";
import type { GroupSelection } from "../server/routing/request-types.ts";
import type { OffsetReset, ResetResult } from "../server/routing/reset-offsets.ts";

/** Answers the calls of GroupService that ask for Kafka groups. */
export interface KafkaGroupAdmin {
  list(
    selection: GroupSelection,
    context: CallContext,
  ): Promise<{ readonly groups: readonly GroupSummary[]; readonly hasMore: boolean }>;
  describe(group: string, after: GroupPlace, context: CallContext): Promise<GroupDescription>;
  delete(group: string, context: CallContext): Promise<void>;
  resetOffsets(reset: OffsetReset, context: CallContext): Promise<ResetResult[]>;
}

export function kafkaGroupsOf({
  kafkaGroups,
}: {
  readonly kafkaGroups?: KafkaGroupAdmin | undefined;
}): KafkaGroupAdmin {
  if (kafkaGroups === undefined)
    throw new QuireError("INVALID_FIELD", "this broker was built without Kafka groups; ask for a Quire group");
  return kafkaGroups;
}
