import { createHash } from "node:crypto";
import type { AccessRule } from "../../base/access/access.ts";
import { sortedJson } from "../../base/sorted-json.ts";
import type { StoredUser } from "./access-info.ts";
import { ruleKey } from "./metadata/rule-table.ts";

/** Identifies a user with its notes and its own rules. Replicas compare it, so it must never change. */
export const userDigest = ({ id, notes = {} }: StoredUser, rules: readonly AccessRule[]): string =>
  createHash("sha256")
    .update(sortedJson([id, notes, rules.map(ruleKey).sort()]))
    .digest("base64");
