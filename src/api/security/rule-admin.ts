/** The RPCs that change rules and quotas. */
import type { CallContext } from "../../base/call-context.ts";
import { changeAccess } from "../../server/routing/access.ts";
import type { ChangeRulesRequest, ChangeRulesResponse, SetQuotaRequest } from "../../wire/generated/messages.ts";
import type { Empty } from "../../wire/messages/messages.ts";
import type { Edge } from "../edge.ts";
import { quotaField, rulesField } from "./access-fields.ts";

export async function changeRules(
  edge: Edge,
  { add, remove }: ChangeRulesRequest,
  context: CallContext,
): Promise<ChangeRulesResponse> {
  const command = { kind: "change-rules", add: rulesField(add, "add"), remove: rulesField(remove, "remove") } as const;
  const { added = 0, removed = 0 } = await changeAccess(edge, command, context);
  return { added, removed };
}

export async function setQuota(edge: Edge, { quota }: SetQuotaRequest, context: CallContext): Promise<Empty> {
  await changeAccess(edge, { kind: "set-quota", quota: quotaField(quota, "quota") }, context);
  return {};
}
