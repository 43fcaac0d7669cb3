import assert from "node:assert/strict";
import { test } from "node:test";
import type { Quota } from "../../../../src/base/access/access.ts";
import { noOpMetrics, silentLogger } from "../../../../src/base/ports.ts";
import { Quotas } from "../../../../src/server/security/quotas/quotas.ts";
import type { UseReport } from "../../../../src/server/security/quotas/shared-use.ts";
import { FakeAccess } from "../../../support/fake-access.ts";
import { FakeClock } from "../../../support/fake-clock.ts";
import { NO_LIMITS } from "../../../support/quotas.ts";

const ALICE = { user: "alice", clientId: "app" };
const nothing = (): void => undefined;

/** Returns the quotas of four brokers that report to each other. One in `dead` reports nothing. */
function machineWith(limits: Partial<Quota>) {
  const [access, clock] = [new FakeAccess(), new FakeClock()];
  const listeners = new Map<number, (report: UseReport) => void>();
  const dead = new Set<number>();
  const send = (report: UseReport): void => {
    if (dead.has(report.nodeId)) return;
    for (const [nodeId, listener] of listeners)
      if (nodeId !== report.nodeId) listener(JSON.parse(JSON.stringify(report)));
  };
  const brokerOf = (nodeId: number): Quotas => {
    const sharing = {
      nodeId,
      exchange: { send, receive: (listener: typeof send) => void listeners.set(nodeId, listener) },
    };
    return new Quotas({ access, clock, metrics: noOpMetrics, logger: silentLogger, waitingCallsMax: 1_000, sharing });
  };
  const brokers = [brokerOf(1), brokerOf(1001), brokerOf(2001), brokerOf(3001)] as const;
  access.apply({ kind: "set-quota", quota: { user: "alice", clientId: "", ...NO_LIMITS, ...limits } });
  return { brokers, clock, dead };
}

/** Returns the number of requests that pass in a minute, if a client at each of `count` brokers never pauses. */
function requestsThrough(count: number): number {
  const { brokers, clock } = machineWith({ requestsPerSecond: 100 });
  let passed = 0;
  for (const quotas of brokers.slice(0, count)) {
    const meter = quotas.meter(ALICE);
    const next = (): void => {
      passed += 1;
      while (quotas.room.enter(meter, { requestsPerSecond: 1 }, { throttled: nothing, done: next }) === undefined)
        passed += 1;
    };
    next();
  }
  clock.advance(60_000);
  return passed;
}

const connect = (quotas: Quotas, identity: string, whenClosed: (closed: () => void) => void = nothing): void =>
  quotas.connect(quotas.meter(ALICE), { address: identity, whenClosed }, nothing);

test("a client gets its whole rate through one broker, and no more through four", () => {
  for (const count of [1, 4]) {
    const passed = requestsThrough(count);
    assert.ok(passed >= 6_000 && passed <= 6_200, `${passed} requests through ${count} brokers`);
  }
});

test("a debt follows a client to another broker, unless its work was cancelled", () => {
  const { brokers, clock } = machineWith({ bytesInPerSecond: 1_000 });
  let delayMs = 0;
  const enter = (quotas: Quotas, bytesInPerSecond: number) =>
    quotas.room.enter(
      quotas.meter(ALICE),
      { bytesInPerSecond },
      { throttled: (throttle) => ({ delayMs } = throttle), done: nothing },
    );
  enter(brokers[0], 6_000);
  const cancel = enter(brokers[0], 50_000);
  clock.advance(100);
  cancel?.();
  clock.advance(100);
  delayMs = 0;
  enter(brokers[1], 1);
  assert.ok(delayMs > 4_500 && delayMs <= 5_000, `${delayMs} ms`);
});

test("connections count for the machine until they close, and one that replaces another is no further one", () => {
  const { brokers, clock } = machineWith({ connections: 2 });
  let close = nothing;
  connect(brokers[0], "a", (closed) => {
    close = closed;
  });
  connect(brokers[1], "b");
  clock.advance(60_000);
  assert.throws(() => connect(brokers[2], "c"), /limits connections to 2 on this machine/);
  close();
  clock.advance(100);
  connect(brokers[2], "c");
  clock.advance(100);
  connect(brokers[3], "b");
});

test("the connections of a dead broker stop counting, and unused accounts are forgotten", () => {
  const { brokers, clock, dead } = machineWith({ connections: 1 });
  connect(brokers[0], "a");
  clock.advance(100);
  dead.add(1);
  assert.throws(() => connect(brokers[1], "b"), { reason: "THROTTLED" });
  clock.advance(6_100);
  connect(brokers[1], "b", (closed) => clock.after(1_000, closed));
  clock.advance(30_000);
  assert.deepEqual(
    brokers.map(({ accounts }) => accounts),
    [1, 0, 0, 0],
  );
});
