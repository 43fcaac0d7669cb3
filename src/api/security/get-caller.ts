import type { CallContext } from "../../base/call-context.js";
import type { GetCallerResponse } from "../../wire/generated/messages.js";
import type { Empty, Init } from "../../wire/messages/messages.js";
import type { Edge } from "../edge.js";

export async function getCaller(
  { view, waivers }: Edge,
  _request: Empty,
  { caller, permissions }: CallContext,
): Promise<Init<GetCallerResponse>> {
  const { principal: user = "", credential = "", roles = view.access.rolesOf(user) } = caller;
  return {
    user,
    roles,
    credential,
    unrestricted: permissions === undefined,
    rules: permissions?.rules ?? [],
    waivesRules: waivers?.areOn === true,
  };
}
