import assert from "node:assert/strict";
import { test } from "node:test";
import { type Clock, silentLogger } from "../../../src/base/ports.ts";
import type { Claim } from "../../../src/base/topics/stored-topics.ts";
import { delay } from "../../../src/base/waiting.ts";
import { Claimant } from "../../../src/core/broker/tiers/owner/claimant.ts";
import { LEASE_MS, type OwnerServices } from "../../../src/core/broker/tiers/owner/claims.ts";
import { HeldClaim } from "../../../src/core/broker/tiers/owner/held-claim.ts";
import { Machine } from "../../../src/testing/kernel/machine.ts";
import { World } from "../../simulation/kernel/world.ts";
import { MemoryTierStore } from "../../support/memory-tier-store.ts";

function clusterOf(world: World, store: MemoryTierStore, clusterId: string, formerIds: string[] = [], claim?: Claim) {
  const { clock, random } = new Machine({ world, name: clusterId }).start();
  const notes = { claim };
  const metadata = { notes: () => notes, change: async (change: object) => void Object.assign(notes, change) };
  const uneven = { after: (_ms, run) => clock.after(random.below(20), run) } as Clock;
  const view = { clusterId, topics: () => [] };
  const services = {
    store: store.open(uneven),
    metadata,
    view,
    formerIds,
    clock,
    random,
    logger: silentLogger,
  } as unknown as OwnerServices;
  const claimant = new Claimant(services);
  return {
    notes,
    clock,
    claimant,
    held: new HeldClaim(services),
    claim: (takesOver = false) => claimant.claim({ takesOver }),
  };
}

async function run(script: (world: World, store: MemoryTierStore) => Promise<void>, seed = 1): Promise<void> {
  const world = new World({ seed });
  await Promise.all([script(world, new MemoryTierStore()), world.run(3_600_000)]);
}

test("of three clusters that start at once, exactly one gets the store", async () => {
  for (let seed = 1; seed <= 30; seed++) {
    await run(async (world, store) => {
      const clusters = ["a", "b", "c"].map((id) => clusterOf(world, store, id));
      store.faultOf = (verb) => (verb === "put" && store.requests.length % 5 === 0 ? "lost" : undefined);
      const persist = async ({ claim, clock }: (typeof clusters)[number]) => {
        for (let attempt = 0; attempt < 10; attempt++) await claim().catch(() => delay(clock, 1_000));
      };
      await Promise.all(clusters.map(persist));
      const [winner, ...others] = clusters.filter(({ notes }) => notes.claim !== undefined);
      assert.deepEqual([await winner?.held.generation(), others.length, store.keys().length], [1, 0, 1]);
      for (const { held } of clusters.filter((each) => each !== winner))
        await assert.rejects(held.generation(), /give each cluster its own tiering.store/);
    }, seed);
  }
});

test("a former owner is refused before its successor has settled, and asks only once in a lease", () =>
  run(async (world, store) => {
    const [a, b] = [clusterOf(world, store, "a"), clusterOf(world, store, "b")];
    await a.claim();
    store.objects.set("claims/1_late_0", Buffer.alloc(0));
    store.requests.length = 0;
    assert.deepEqual([await a.held.generation(), await a.held.generation(), store.requests.length], [1, 1, 1]);
    await b.claim(true);
    assert.ok(b.claimant.unsettledMs() > LEASE_MS);
    await delay(a.clock, LEASE_MS);
    await assert.rejects(a.held.generation(), /belongs to cluster b/);
    await assert.rejects(clusterOf(world, store, "a2", ["a"], a.notes.claim).claim(), /belongs to cluster b/);
    assert.equal(await b.held.generation(), 2);
  }));

test("a recovered cluster succeeds its former self, even without its metadata", () =>
  run(async (world, store) => {
    const [a, b, recovered] = [
      clusterOf(world, store, "a"),
      clusterOf(world, store, "b"),
      clusterOf(world, store, "b2", ["b"]),
    ];
    await a.claim();
    await b.claim(true);
    await recovered.claim();
    assert.equal(await recovered.held.generation(), 3);
    await assert.rejects(b.held.generation(), /belongs to cluster b2/);
  }));

test("a broker with another store than its cluster's writes nothing there", () =>
  run(async (world, store) => {
    const astray = clusterOf(world, store, "a", [], { generation: 1, clusterId: "a", token: "0" });
    await assert.rejects(astray.held.generation(), /give all brokers the same tiering.store/);
    await assert.rejects(astray.claim(), /lacks the cluster's claim/);
    assert.deepEqual([astray.held.isRightStore(), store.keys()], [false, []]);
  }));
