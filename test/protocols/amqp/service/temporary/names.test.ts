import assert from "node:assert/strict";
import { test } from "node:test";
import { notConnected } from "../../../../../src/base/refusals.ts";
import { GrantTable } from "../../../../../src/protocols/amqp/service/temporary/names/grant-table.ts";
import { NameGrants } from "../../../../../src/protocols/amqp/service/temporary/names/name-grants.ts";
import { NameLeases } from "../../../../../src/protocols/amqp/service/temporary/names/name-leases.ts";
import type { Claim, ClaimAnswer } from "../../../../../src/protocols/amqp/service/temporary/relay/notes.ts";
import type { TemporaryParts } from "../../../../../src/protocols/amqp/service/temporary/temporary-parts.ts";
import { FakeClock, settle } from "../../../../support/fake-clock.ts";
import { leadershipOf } from "../../../../support/fake-leadership.ts";

const LEASE_MS = 5_000;

function leasesOf(brokers: number) {
  const clock = new FakeClock();
  const pending: { claim: Claim; resolve(answer: ClaimAnswer): void }[] = [];
  const lost: string[] = [];
  const parts = {
    start: "a",
    leaseMs: LEASE_MS,
    routing: { clock, view: { brokers: () => new Array(brokers) } },
  } as unknown as TemporaryParts;
  const leases = new NameLeases(parts, {
    send: (claim) => new Promise((resolve) => pending.push({ claim, resolve })),
    lost: (key) => lost.push(key),
  });
  /** Lets the controller of `term` grant the next claim after `delayMs`. */
  const grant = async (term: number, delayMs = 0): Promise<Claim> => {
    await settle();
    const { claim, resolve } = pending.shift() ?? assert.fail("a claim is in flight");
    clock.advance(delayMs);
    resolve({ term, verdicts: claim.wanted.map(() => "granted"), lost: [] });
    await settle();
    return claim;
  };
  return { clock, leases, lost, grant };
}

test("a grant of a former controller is refused once its successor has collected the names", async () => {
  const { leases, grant } = leasesOf(3);
  const taken = leases.take("x");
  await settle();
  assert.deepEqual(leases.report(2).held, []);
  await grant(1);
  assert.equal(await taken, "later");
});

test("a lease counts from the sending of its claim", async () => {
  const { clock, leases, lost, grant } = leasesOf(3);
  void leases.take("x");
  await grant(1, 1_000);
  clock.advance(LEASE_MS - 1_001);
  assert.deepEqual(lost, []);
  clock.advance(1);
  assert.deepEqual(lost, ["x"]);
});

test("a single broker keeps its names through a long pause", async () => {
  const { clock, leases, lost, grant } = leasesOf(1);
  void leases.take("x");
  await grant(1);
  clock.stall(10 * LEASE_MS);
  await grant(1);
  assert.deepEqual(lost, []);
});

test("a name that is granted again while its release waits is not released", async () => {
  const { clock, leases, grant } = leasesOf(3);
  const [first] = [leases.take("x"), leases.take("other")];
  await settle();
  void leases.take("x");
  await grant(1);
  const lease = await first;
  assert.ok(typeof lease === "object");
  lease.release();
  await grant(1);
  clock.advance(1_000);
  assert.deepEqual((await grant(1)).names, { term: 1, released: [] });
});

test("a late claim takes no name from its holder, and a gap asks for all names", () => {
  const table = new GrantTable();
  const claim = (start: string, sequence: number, names: Claim["names"]) =>
    table.renew({ start, sequence, names, wanted: [] }, 100);
  assert.deepEqual(claim("a", 5, { held: ["x"] }), []);
  assert.equal(claim("a", 4, { held: [] }), undefined);
  assert.equal(claim("a", 7, { term: 1, released: ["x"] }), undefined);
  assert.deepEqual(claim("b", 1, { held: ["x", "y"] }), ["x"]);
  claim("b", 2, { term: 1, released: ["x"] });
  assert.ok(table.isGranted("x"));
  table.expire(100);
  assert.ok(!table.isGranted("x"));
});

/** Broker 1 has just become the controller. Broker 2 holds the name `held`. */
function grantsOf() {
  const clock = new FakeClock();
  const state = { isHolderConnected: true, isReplaced: false };
  const view = { self: 1, brokers: () => [{ nodeId: 1 }, { nodeId: 2 }] };
  const leadership = leadershipOf(undefined, 2);
  const queuesAdmin = {
    controllerLeadership: () => leadership,
    confirmController: () => (state.isReplaced ? Promise.reject(notConnected(2)) : Promise.resolve()),
  };
  const parts = {
    leaseMs: LEASE_MS,
    stored: { hasStoredQueue: () => false },
    routing: { clock, view, queuesAdmin },
  } as unknown as TemporaryParts;
  const grants = new NameGrants(parts, async (broker) => {
    if (broker === 2 && !state.isHolderConnected) throw notConnected(broker);
    return { start: `start-${broker}`, sequence: 0, held: broker === 2 ? ["held"] : [] };
  });
  let sequence = 0;
  const want = async (...wanted: string[]) =>
    (await grants.answer({ start: "start-1", sequence: ++sequence, names: { held: [] }, wanted }))?.verdicts;
  return { clock, state, grants, want };
}

test("a new controller grants only names that no broker reports, and none that a stored queue is getting", async () => {
  const { grants, want } = grantsOf();
  assert.equal(await grants.reserve("held"), undefined);
  const release = await grants.reserve("stored");
  assert.deepEqual(await want("held", "stored", "free"), ["later", "later", "granted"]);
  release?.();
  assert.deepEqual(await want("stored"), ["granted"]);
});

test("a new controller waits out the lease of an absent broker, and a replaced one answers no claim", async () => {
  const { clock, state, want } = grantsOf();
  state.isHolderConnected = false;
  for (const verdict of ["later", "later", "granted"]) {
    assert.deepEqual(await want("held"), [verdict]);
    clock.advance(LEASE_MS);
  }
  state.isReplaced = true;
  await assert.rejects(want());
});
