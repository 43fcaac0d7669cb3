import assert from "node:assert/strict";
import { test } from "node:test";
import { waivable } from "../../../src/base/access/access.ts";
import { ownCall } from "../../../src/base/call-context.ts";
import { features } from "../../../src/base/feature-level.ts";
import { nodeId } from "../../../src/base/ids.ts";
import { silentLogger } from "../../../src/base/ports.ts";
import type { AuditEvent } from "../../../src/server/security/audit.ts";
import { AuthorRights } from "../../../src/server/security/author-rights.ts";
import { Authorizer } from "../../../src/server/security/authorizer.ts";
import { RuleWaivers } from "../../../src/server/security/rule-waivers.ts";
import { FakeAccess } from "../../support/fake-access.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { MemoryMetrics } from "../../support/memory-metrics.ts";

const WRITE = { operation: "write", resource: "topic", name: "orders" } as const;

function scene() {
  const lines: string[] = [];
  const audit = ({ event, caller, fields }: AuditEvent): void =>
    void lines.push(`${event} ${caller.principal} ${fields["name"]}`);
  const waivers = new RuleWaivers(
    audit,
    { ...silentLogger, warn: () => void lines.push("warning") },
    { strictRules: false },
  );
  const view = {
    access: new FakeAccess(),
    featureLevel: features.authors.level,
    ready: true,
    self: nodeId(1),
    controller: undefined,
  };
  return { lines, view, options: { view, audit, waivers, administrators: [] } };
}

test("a waived permission is reported once, and not for a call that is refused anyway", async () => {
  const { lines, options } = scene();
  const call = { ...ownCall(() => 1_000), caller: { principal: "ada", address: "" } };
  const access = new Authorizer({ ...options, catchUp: async () => {} }).accessOf(call, "method");
  await assert.rejects(async () => access.require([waivable(WRITE), { ...WRITE, name: "other" }]), {
    reason: "PERMISSION_DENIED",
  });
  for (let count = 0; count < 2; count++) await access.require([waivable(WRITE)]);
  assert.deepEqual(lines, ["denied ada other", "waived ada orders", "warning"]);
});

test("a waiver keeps the route of a deleted user, but not that of a device that is locked out", () => {
  const { lines, view, options } = scene();
  const rights = new AuthorRights({ ...options, metrics: new MemoryMetrics(), clock: new FakeClock() });
  const refusal = (user: string) =>
    rights.refusal({ kind: "schedule", title: "schedule s", authors: [{ user, credential: "certificate" }] }, [WRITE])
      ?.reason;
  view.access.apply({
    kind: "change-rules",
    add: [{ principal: "user:device:a:b", deny: true, operation: "all", resource: "cluster", name: "" }],
    remove: [],
  });
  assert.deepEqual([refusal("gone"), refusal("device:a:b")], [undefined, "PERMISSION_DENIED"]);
  assert.deepEqual(lines, ["waived gone orders", "warning", "denied device:a:b orders"]);
});
