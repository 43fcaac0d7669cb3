import type { CallContext } from "../../base/call-context.ts";
import type { GetCallerResponse } from "../../wire/generated/messages.ts";
import type { Empty, Init } from "../../wire/messages/messages.ts";
import type { Edge } from "../edge.ts";

export async function getCaller(
  { view }: Edge,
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
  };
}
