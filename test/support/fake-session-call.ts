import type { AccessRule, Quota } from "../../src/base/access/access.ts";
import { QuireError } from "../../src/base/errors.ts";
import type { Clock } from "../../src/base/ports.ts";
import { type AuditEvent, changeEvent } from "../../src/server/security/audit.ts";
import { Authorizer } from "../../src/server/security/authorizer.ts";
import { callQuota } from "../../src/server/security/quotas/call-quota.ts";
import type { Usage } from "../../src/server/security/quotas/meter.ts";
import { Quotas } from "../../src/server/security/quotas/quotas.ts";
import type { SessionCall } from "../../src/server/security/session-call.ts";
import { FakeAccess } from "./fake-access.ts";
import { FakeClock } from "./fake-clock.ts";
import { MemoryMetrics } from "./memory-metrics.ts";
import { NO_LIMITS } from "./quotas.ts";
import { recordingLogger } from "./recording-logger.ts";

const USER = "ada";
type Denial = Pick<AccessRule, "operation" | "resource" | "name">;

/**
 * A stream of a user who may do everything, until the test denies something or sets a quota. Permissions and quotas are
 * the real ones, on `clock`.
 */
export function fakeSessionCall(clock: Clock = new FakeClock()) {
  const access = new FakeAccess();
  const addRules = (deny: boolean, rules: readonly Denial[]): void =>
    void access.apply({
      kind: "change-rules",
      add: rules.map((rule) => ({ ...rule, principal: `user:${USER}`, deny })),
      remove: [],
    });
  addRules(
    false,
    (["topic", "group", "producer", "vhost", "exchange", "queue"] as const).map((resource) => ({
      operation: "all",
      resource,
      name: "*",
    })),
  );
  addRules(false, [{ operation: "all", resource: "mqtt", name: "#" }]);
  const audited: AuditEvent[] = [];
  const audit = (event: AuditEvent): void => void audited.push(event);
  const ended = new AbortController();
  const caller = { principal: USER, address: "client:1" };
  const context = { caller, forwarded: false, signal: ended.signal, remainingMs: () => Number.POSITIVE_INFINITY };
  const view = { access, controller: undefined, ready: true, self: 1 } as unknown as ConstructorParameters<
    typeof Authorizer
  >[0]["view"];
  const quotas = new Quotas({
    access,
    clock,
    metrics: new MemoryMetrics(),
    logger: recordingLogger([]),
    waitingCallsMax: 100,
  });
  const quota = callQuota(quotas.room, quotas.meter({ user: USER, clientId: "" }), {
    signal: ended.signal,
    throttled() {},
  });
  /** The arguments of `turn` and `charge`. */
  const usages: Usage[] = [];
  const call: SessionCall = {
    ...context,
    ...new Authorizer({ view, catchUp: async () => {}, administrators: [], audit }).accessOf(context, "test"),
    ...quota,
    turn(usage) {
      usages.push(usage);
      return quota.turn(usage);
    },
    charge(usage) {
      usages.push(usage);
      quota.charge(usage);
    },
    auditChange: (object, outcome) => audit(changeEvent(caller, "test", object, outcome)),
  };
  return {
    call,
    audited,
    usages,
    deny: (denial: Denial): void => addRules(true, [denial]),
    setQuota: (limits: Partial<Quota>): void =>
      void access.apply({ kind: "set-quota", quota: { user: USER, clientId: "", ...NO_LIMITS, ...limits } }),
    end: (why = new QuireError("CANCELLED", "the call has ended")): void => ended.abort(why),
  };
}
