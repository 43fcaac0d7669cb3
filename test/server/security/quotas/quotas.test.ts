import assert from "node:assert/strict";
import { test } from "node:test";
import type { QuireError } from "../../../../src/base/errors.ts";
import { MIB } from "../../../../src/base/limits.ts";
import { CLIENT_IDS_MAX, CLIENT_IDS_PER_USER_MAX } from "../../../../src/server/security/quotas/accounts.ts";
import type { Usage } from "../../../../src/server/security/quotas/meter.ts";
import { Outflow } from "../../../../src/server/security/quotas/outflow.ts";
import type { Client } from "../../../../src/server/security/quotas/precedence.ts";
import type { Quotas } from "../../../../src/server/security/quotas/quotas.ts";
import { WAITING_CALLS_PER_ACCOUNT_MAX } from "../../../../src/server/security/quotas/waiting-room.ts";
import { createQuotas } from "../../../support/quotas.ts";

const ALICE = { user: "alice", clientId: "app" };
const REQUEST = { requestsPerSecond: 1 };
const bytes = (bytesInPerSecond: number): Usage => ({ bytesInPerSecond });

function ask(quotas: Quotas, client: Client, usage: Usage, waitMsMax?: number) {
  const work = {
    isDone: false,
    error: undefined as QuireError | undefined,
    delaysMs: [] as number[],
    cancel: (): void => {},
  };
  const cancel = quotas.room.enter(quotas.meter(client), usage, {
    ...(waitMsMax === undefined ? {} : { waitMsMax }),
    throttled: ({ delayMs }) => work.delaysMs.push(delayMs),
    done: (error) => Object.assign(work, { isDone: true, error }),
  });
  work.isDone = cancel === undefined;
  if (cancel !== undefined) work.cancel = cancel;
  return work;
}
const doneOf = (works: readonly { isDone: boolean }[]): number => works.filter(({ isDone }) => isDone).length;

test("one second of a rate passes at once, and the rest at the rate, in the order of arrival", () => {
  const { quotas, clock, set } = createQuotas();
  set("alice", "", { requestsPerSecond: 10 });
  ask(quotas, ALICE, REQUEST);
  clock.advance(5_000);
  const works = Array.from({ length: 40 }, () => ask(quotas, ALICE, REQUEST));
  for (let passed = 10; passed < 40; passed++) {
    clock.advance(99);
    assert.equal(doneOf(works), passed);
    clock.advance(1);
    assert.equal(doneOf(works.slice(0, passed + 1)), passed + 1);
  }
  assert.deepEqual(works[39]?.delaysMs, [3_000]);
});

test("a message above the rate passes whole, and the next one pays for it", () => {
  const { quotas, set } = createQuotas();
  set("alice", "", { bytesInPerSecond: 1_000 });
  assert.equal(ask(quotas, ALICE, bytes(6_000)).isDone, true);
  assert.deepEqual(ask(quotas, ALICE, bytes(1)).delaysMs, [5_001]);
  assert.equal(ask(quotas, ALICE, REQUEST).isDone, true, "work that writes nothing does not wait for bytes");
});

test("for each limit, the most specific quota that sets it applies", () => {
  const { quotas, set } = createQuotas();
  const order = ["alice/app", "alice/*", "alice/", "*/app", "*/*", "*/", "/app", "/*"].map(
    (text) => text.split("/") as [string, string],
  );
  set("alice", "other", { requestsPerSecond: 1 });
  set("bob", "", { requestsPerSecond: 1 });
  const meter = quotas.meter(ALICE);
  for (const [at, [user, clientId]] of [...order.entries()].reverse()) {
    set(user, clientId, { requestsPerSecond: 100 + at, ...(at === 7 ? { bytesInPerSecond: 5 } : {}) });
    assert.equal(meter.perSecond("requestsPerSecond"), 100 + at);
  }
  set("alice", "app", { requestsPerSecond: 999 });
  assert.deepEqual([meter.perSecond("requestsPerSecond"), meter.perSecond("bytesInPerSecond")], [999, 5]);
  assert.equal(quotas.meter({ user: undefined, clientId: "app" }).perSecond("requestsPerSecond"), 106);
  assert.equal(quotas.meter({ user: undefined, clientId: "" }).perSecond("requestsPerSecond"), 107);
});

for (const user of ["alice", "*"]) {
  test(`invented client ids do not escape the quota of the user ${user}`, () => {
    const { quotas, set } = createQuotas();
    set("alice", "*", { requestsPerSecond: 5 });
    set(user, "", { requestsPerSecond: 20 });
    const ids = [...Array.from({ length: 100 }, (_, at) => `id-${at}`), "", "*"];
    assert.equal(doneOf(ids.map((clientId) => ask(quotas, { user: "alice", clientId }, REQUEST))), 20);
    assert.equal(
      ask(quotas, { user: "bob", clientId: "id-1" }, REQUEST).isDone,
      true,
      "each user has an account of its own",
    );
  });
}

test("any number of client ids takes bounded memory, which is freed only when their debts are paid", () => {
  const { quotas, clock, set } = createQuotas();
  set("", "*", { bytesInPerSecond: 100 });
  set("alice", "*", { bytesInPerSecond: 100 });
  for (let at = 0; at < 2 * CLIENT_IDS_PER_USER_MAX; at++)
    quotas.meter({ user: "alice", clientId: `id-${at}` }).charge(bytes(1));
  assert.equal(quotas.accounts, CLIENT_IDS_PER_USER_MAX + 1);
  const debtor = quotas.meter({ user: undefined, clientId: "debtor" });
  debtor.charge(bytes(30_100));
  for (let at = 0; at < CLIENT_IDS_MAX + 100; at++)
    quotas.meter({ user: undefined, clientId: `id-${at}` }).charge(bytes(1));
  assert.equal(quotas.accounts, CLIENT_IDS_MAX + 2);
  assert.equal(
    ask(quotas, { user: undefined, clientId: "late" }, bytes(1)).isDone,
    false,
    "further ids share one account",
  );
  clock.advance(100_000);
  assert.equal(quotas.accounts, 1);
  assert.deepEqual(ask(quotas, debtor.client, bytes(1)).delaysMs, [200_010]);
  clock.advance(220_000);
  assert.deepEqual([quotas.accounts, clock.timers], [0, 0]);
  debtor.charge(bytes(200));
  assert.equal(ask(quotas, debtor.client, bytes(1)).isDone, false, "a stream that was idle counts in the new account");
});

test("a changed quota applies to waiting work at once", () => {
  const { quotas, clock, set } = createQuotas();
  set("alice", "", { bytesInPerSecond: 100 });
  ask(quotas, ALICE, bytes(10_099));
  const [call, stream] = [ask(quotas, ALICE, bytes(0), 200_000), ask(quotas, ALICE, bytes(0))];
  set("alice", "", { bytesInPerSecond: 10_000 });
  clock.advance(500);
  set("alice", "", { bytesInPerSecond: 1 });
  assert.deepEqual(stream.delaysMs, [100_000, 1_000, 5_000_000]);
  assert.deepEqual([call.error?.reason, stream.isDone], ["THROTTLED", false]);
  set("alice", "", {});
  assert.equal(stream.isDone, true);
  set("alice", "", { bytesInPerSecond: 1 });
  assert.equal(ask(quotas, ALICE, bytes(1)).isDone, true, "the debt has ended with its quota");
});

test("a call that cannot wait is refused with the quota and a time, and neither it nor a cancelled one counts", () => {
  const { quotas, metrics, set } = createQuotas();
  set("*", "", { bytesInPerSecond: 1_000 });
  ask(quotas, ALICE, bytes(2_999));
  const details = { quota: "bytes_in_per_second", limit: 1_000, user: "*", clientId: "" };
  assert.throws(() => ask(quotas, ALICE, bytes(5_000), 1_999), {
    reason: "THROTTLED",
    retry: "wait",
    retryAfterMs: 2_000,
    details,
  });
  ask(quotas, ALICE, bytes(5_000), 2_000).cancel();
  assert.deepEqual(ask(quotas, ALICE, bytes(1), 2_000).delaysMs, [2_000]);
  assert.equal(
    metrics.count("quire_quota_refusals_total", { quota: "bytes_in_per_second", user: "*", client_id: "" }),
    1,
  );
});

test("the number and the size of waiting calls are limited, but streams always wait", () => {
  const { quotas, set } = createQuotas(WAITING_CALLS_PER_ACCOUNT_MAX + 2);
  set("*", "", { requestsPerSecond: 1 });
  const call = (user: string, usage: Usage = {}) => ask(quotas, { user, clientId: "" }, { ...REQUEST, ...usage }, 1e9);
  for (let at = 0; at <= WAITING_CALLS_PER_ACCOUNT_MAX; at++) call("alice");
  assert.throws(() => call("alice"), /too many calls wait/);
  call("bob");
  const large = call("bob", bytes(64 * MIB));
  assert.throws(() => call("bob", bytes(1)), /too many calls wait/);
  call("bob");
  assert.throws(() => call("bob"), /too many calls wait/);
  large.cancel();
  call("bob", bytes(1));
  assert.equal(ask(quotas, ALICE, REQUEST).isDone, false);
});

test("the waiting records of one user leave room for those of others", () => {
  const { quotas, set } = createQuotas();
  set("*", "", { bytesInPerSecond: 10 * MIB });
  const call = (user: string) => ask(quotas, { user, clientId: "" }, bytes(MIB), 30_000);
  for (const user of ["alice", "bob", "carol"]) {
    const works: ReturnType<typeof call>[] = [];
    assert.throws(() => {
      for (;;) works.push(call(user));
    }, /too many calls wait/);
    assert.ok(works.length - doneOf(works) >= 8, `${works.length - doneOf(works)} calls of ${user} wait`);
  }
});

test("streams share a rate equally, in portions of about one second", () => {
  const { quotas, clock, set } = createQuotas();
  set("alice", "", { recordsOutPerSecond: 1_000, bytesOutPerSecond: 10_000 });
  const sent = [0, 0, 0];
  for (const at of sent.keys()) {
    const send = (): void => {
      while (outflow.isOpen()) {
        const records = outflow.recordsMax;
        sent[at] = (sent[at] ?? 0) + records;
        outflow.sent(records, records * 100);
        assert.deepEqual([outflow.recordsMax, outflow.bytesMax], [100, 10_000]);
      }
    };
    const outflow = new Outflow(quotas.meter(ALICE), quotas.room, { throttled() {}, opened: send });
    send();
  }
  clock.advance(60_000);
  for (const records of sent) assert.ok(records >= 1_900 && records <= 2_400, String(sent));
});

test("a connection counts until it closes, even if the quota is set while its stream is open", () => {
  const { quotas, set } = createQuotas();
  const closers = new Map<string, () => void>();
  const at = (address: string) => ({ address, whenClosed: (closed: () => void) => void closers.set(address, closed) });
  const connect = (address: string): void => quotas.connect(quotas.meter(ALICE), at(address), () => {});
  quotas.follow(quotas.meter(ALICE), at("host:1"));
  set("alice", "", { connections: 2 });
  connect("host:2");
  assert.throws(() => connect("host:3"), {
    reason: "THROTTLED",
    retryAfterMs: 1_000,
    message: /user alice limits connections to 2/,
  });
  closers.get("host:2")?.();
  connect("host:3");
  set("alice", "", { connections: 1 });
  connect("host:3");
  assert.throws(() => connect("host:4"), { reason: "THROTTLED" });
});

test("every delay counts in the metric, and the log has few lines", () => {
  const { quotas, clock, metrics, warnings, set } = createQuotas();
  set("*", "", { requestsPerSecond: 1 });
  for (let at = 0; at < 4; at++) ask(quotas, { user: "alice", clientId: `id-${at}` }, REQUEST);
  assert.equal(warnings.length, 1);
  assert.match(warnings[0] ?? "", /alice.*requests_per_second/);
  clock.advance(3_000);
  assert.equal(
    metrics.count("quire_quota_delay_seconds_total", { quota: "requests_per_second", user: "*", client_id: "" }),
    1 + 2 + 3,
  );
  for (let at = 0; at < 200; at++) ask(quotas, { user: `user-${at % 100}`, clientId: "" }, REQUEST);
  assert.equal(warnings.length, 20);
  clock.advance(60_000);
  for (let at = 0; at < 2; at++) ask(quotas, ALICE, REQUEST);
  assert.equal(warnings.length, 21);
});
