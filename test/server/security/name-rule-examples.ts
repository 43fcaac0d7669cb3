import type { AccessRule } from "../../../src/base/access/access.ts";

export const allow = (name: string, more: Partial<AccessRule> = {}): AccessRule => ({
  principal: "user:*",
  deny: false,
  operation: "all",
  resource: "mqtt",
  name,
  ...more,
});
export const deny = (name: string, more: Partial<AccessRule> = {}): AccessRule => allow(name, { deny: true, ...more });
