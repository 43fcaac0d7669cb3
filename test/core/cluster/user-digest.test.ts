import assert from "node:assert/strict";
import { test } from "node:test";
import type { AccessRule } from "../../../src/base/access/access.ts";
import { accessLimits } from "../../../src/base/limits.ts";
import { Access } from "../../../src/core/cluster/metadata/access.ts";
import { userDigest } from "../../../src/core/cluster/user-digest.ts";

const rule = (name: string): AccessRule => ({
  principal: "user:a",
  deny: false,
  operation: "read",
  resource: "topic",
  name,
});

test("a change of rules with a digest changes rules and notes together, and only for the user that it has read", () => {
  const access = new Access();
  access.commands["set-user"]({ kind: "set-user", user: "a" }, { acceptedTimeMs: 0 });
  const current = () => userDigest(access.users.find("a"), access.rules.of("user:a"));
  const change = (digest: string, note: string, add: AccessRule[]) =>
    access.commands["change-rules"]({
      kind: "change-rules",
      add,
      remove: [],
      of: { user: "a", digest, notes: { note } },
    });
  const first = current();
  change(first, "one", [rule("x")]);
  assert.throws(() => change(first, "two", [rule("y")]), { reason: "CONFLICT" });
  const tooMany = Array.from({ length: accessLimits.rules }, (_, at) => rule(`t${at}`));
  assert.throws(() => change(current(), "three", tooMany), { reason: "QUOTA_EXCEEDED" });
  assert.deepEqual([access.users.find("a").notes, access.rules.all()], [{ note: "one" }, [rule("x")]]);
});
