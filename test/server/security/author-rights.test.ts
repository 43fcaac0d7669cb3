import assert from "node:assert/strict";
import { test } from "node:test";
import { type Authors, joinAuthors } from "../../../src/base/access/authors.ts";
import type { AuditEvent } from "../../../src/server/security/audit.ts";
import { AuthorRights } from "../../../src/server/security/author-rights.ts";
import { FakeAccess } from "../../support/fake-access.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { MemoryMetrics } from "../../support/memory-metrics.ts";

const WRITE = { operation: "write", resource: "topic", name: "orders" } as const;
const ADA = { principal: "oidc:ada", credential: "jwt", roles: ["oidc:shop"], address: "" } as const;

function scene() {
  const access = new FakeAccess();
  const audited: AuditEvent[] = [];
  const audit = (event: AuditEvent): void => void audited.push(event);
  return {
    access,
    audited,
    rights: new AuthorRights({
      view: { access },
      administrators: [],
      audit,
      metrics: new MemoryMetrics(),
      clock: new FakeClock(),
    }),
  };
}

test("an author keeps the roles of its JWT, and a repeated refusal is audited once", () => {
  const { access, audited, rights } = scene();
  const refusal = () =>
    rights.refusal({ kind: "schedule", title: "schedule s", authors: rights.authorsFor(ADA) }, [WRITE])?.reason;
  assert.deepEqual([refusal(), refusal(), audited.length], ["PERMISSION_DENIED", "PERMISSION_DENIED", 1]);
  access.apply({ kind: "change-rules", add: [{ ...WRITE, principal: "role:oidc:shop", deny: false }], remove: [] });
  assert.equal(refusal(), undefined);
});

test("a route keeps its four newest authors, each with its newest roles", () => {
  const authors = [..."bcde"].reduce<Authors>((known, user) => joinAuthors(known, [{ user }]), [{ user: "a" }]);
  assert.equal(joinAuthors(authors, [{ user: "c" }]), authors);
  assert.deepEqual(joinAuthors(authors, [{ user: "c", roles: ["r"] }]), [
    { user: "c", roles: ["r"] },
    { user: "e" },
    { user: "d" },
    { user: "b" },
  ]);
});
