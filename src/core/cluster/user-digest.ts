import { createHash } from "node:crypto";
import type { AccessRule } from "../../base/access/access.js";
import { sortedJson } from "../../base/sorted-json.js";
import type { StoredUser } from "./access-info.js";
import { ruleKey } from "./metadata/rule-table.js";

/** Identifies a user with its notes and its own rules. Replicas compare it, so it must never change. */
export const userDigest = ({ id, notes = {} }: StoredUser, rules: readonly AccessRule[]): string =>
  createHash("sha256")
    .update(sortedJson([id, notes, rules.map(ruleKey).sort()]))
    .digest("base64");
