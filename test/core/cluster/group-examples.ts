import type { GroupChange, GroupInfo, GroupMemberInfo } from "../../../src/core/cluster/group-info.ts";
import { node } from "./examples.ts";

export const member = (memberId: string, rest: Partial<GroupMemberInfo> = {}): GroupMemberInfo => ({
  memberId,
  instanceId: "",
  clientId: `client of ${memberId}`,
  sessionTimeoutMs: 10_000,
  topics: ["orders"],
  pattern: "",
  ...rest,
});

/** A change that is based on this state of a group. */
export const change = (before: GroupInfo | undefined, rest: Partial<GroupChange> = {}): GroupChange => ({
  group: before?.name ?? "billing",
  version: before?.version ?? 0,
  coordinator: node(1),
  strategy: "uniform",
  nowMs: 1_000,
  ...rest,
});
