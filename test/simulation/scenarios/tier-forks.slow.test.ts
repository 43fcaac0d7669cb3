import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../../src/base/ports.ts";
import { movedKey, type OwnerServices } from "../../../src/core/broker/tiers/owner/claims.ts";
import { HeldClaim } from "../../../src/core/broker/tiers/owner/held-claim.ts";
import { attachStore } from "../../../src/tools/backup/attach-store.ts";
import { numbers } from "./scenario.ts";
import { onTierStage, type TierStage } from "./tier-stage.ts";

const isDisputed = ({ store }: TierStage) => store.keys().some((key) => key.startsWith("claims/2_copy_"));
const history = ({ store }: TierStage) => store.keys().filter((key) => !key.startsWith("claims/"));

/** Restarts all brokers, with the given disks if there are any. Returns their former disks. */
async function restart(
  { scenario }: TierStage,
  disks: readonly ReturnType<(typeof scenario.brokers)[0]["disk"]["copy"]>[] = [],
) {
  for (const broker of scenario.brokers) broker.process?.die();
  await scenario.sleep(100);
  const former = scenario.brokers.map(({ disk }) => disk.copy());
  for (const [at, copy] of disks.entries()) scenario.brokers[at]?.disk.restore(copy);
  for (const broker of scenario.brokers) broker.start();
  await scenario.until(() => scenario.leader);
  return former;
}

/** Leaves the cluster on disks with 2 records, and the store with 6. Returns the newer disks. */
async function rollBack(stage: TierStage) {
  await stage.fill(2).then(stage.uploaded);
  const old = await restart(stage);
  await stage.fill(4).then(stage.uploaded);
  await stage.scenario.sleep(1_000);
  const stored = history(stage);
  const newer = await restart(stage, old);
  await stage.scenario.failOver();
  return { stored, newer };
}

async function takeOverAndRead({ scenario }: TierStage): Promise<number[]> {
  const { quire, topic } = await scenario.connect();
  await attachStore(
    quire,
    { topics: [], renames: new Map(), replicasMax: undefined, takesOver: true },
    { validateOnly: false },
  );
  const values: number[] = [];
  for await (const { value } of topic.read({ to: "latest" })) values.push(value);
  return values;
}

test("brokers on older copies of their disks delete nothing, not even with their topic, and can attach the newer history", () =>
  onTierStage(async (stage) => {
    const { stored } = await rollBack(stage);
    const { topic } = await stage.scenario.connect();
    await topic.send(-1);
    await stage.scenario.sleep(15_000);
    assert.deepEqual(history(stage), stored);
    await topic.delete();
    await stage.scenario.sleep(8_000);
    assert.deepEqual(history(stage), stored);
    assert.deepEqual(await takeOverAndRead(stage), numbers(6));
  }));

test("the original cluster continues with a takeover after a copy has ended its claim", () =>
  onTierStage(async (stage) => {
    const { newer } = await rollBack(stage);
    await stage.scenario.until(() => isDisputed(stage));
    await restart(stage, newer);
    await (await stage.scenario.connect()).topic.send(6);
    assert.deepEqual(await takeOverAndRead(stage), numbers(7));
    await stage.uploaded();
  }));

test("a log that has gone further than its copy does not take the copy's objects for orphans", () =>
  onTierStage(async (stage) => {
    const { scenario, store, fill, uploaded } = stage;
    await fill(2).then(uploaded);
    const old = await restart(stage);
    const shared = new Set(store.keys());
    await fill(1).then(uploaded);
    // As if both had uploaded between two checks.
    const ofCopy = [...store.objects].filter(([key]) => !shared.has(key));
    for (const [key] of ofCopy) store.objects.delete(key);
    await restart(stage, old);
    const { topic } = await scenario.connect();
    for (const value of numbers(8)) await topic.send(value);
    await uploaded();
    for (const [key, content] of ofCopy) store.objects.set(key, content);
    await scenario.failOver();
    await scenario.sleep(10_000);
    assert.ok(isDisputed(stage) && ofCopy.length > 0 && ofCopy.every(([key]) => store.objects.has(key)));
  }));

test("manifests whose answers were lost end no claim", () =>
  onTierStage(async (stage) => {
    const { scenario, store, fill, uploaded } = stage;
    store.faultOf = (verb, key) => (verb === "put" && key.endsWith(".manifest") ? "lost" : undefined);
    await fill(10);
    await scenario.until(() => store.keys(".manifest").length > 2);
    await scenario.failOver();
    store.faultOf = () => undefined;
    await fill(1).then(uploaded);
    await scenario.until(() => store.keys(".manifest").length === 1);
    assert.equal(isDisputed(stage), false);
  }));

test("after a move, uploads continue, and deletions wait for a takeover that shuts the other copy out", () =>
  onTierStage(async (stage) => {
    const { scenario, store, topic } = stage;
    await stage.fill(2).then(stage.uploaded);
    const [stored, token] = [
      store.keys(".log"),
      store
        .keys()
        .find((key) => key.startsWith("claims/1_"))
        ?.split("_")[2],
    ];
    store.objects.set(movedKey(token ?? assert.fail()), Buffer.alloc(0));
    await scenario.sleep(11_000);
    await topic.trim(0, 2);
    await stage.fill(1).then(stage.uploaded);
    await scenario.sleep(20_000);
    assert.ok(stored.every((key) => store.objects.has(key)));
    assert.deepEqual([await takeOverAndRead(stage), isDisputed(stage)], [[2], true]);
    await scenario.until(() => stored.every((key) => !store.objects.has(key)));
  }));

for (const way of ["trim", "delete"] as const) {
  test(`a copy that is as new as its running original cannot ${way} the history`, () =>
    onTierStage(async (stage) => {
      const { scenario, store, quire, process } = stage;
      await stage.fill(2).then(stage.uploaded);
      const [stored, { clock, random }, { clusterId }] = [store.keys(".log"), process, quire];
      // The original is idle, so only its claims are at work. The restarted brokers are the copy.
      for (const self of [1, 2, 3]) {
        const metadata = { notes: () => ({ claim: { clusterId } }) };
        const original = new HeldClaim({
          store: store.open(clock),
          view: { clusterId, self },
          metadata,
          clock,
          random,
          logger: silentLogger,
        } as unknown as OwnerServices);
        clock.every(1_000, () => original.tick());
      }
      await restart(stage);
      const { topic } = await scenario.connect();
      await (way === "trim" ? topic.trim(0, 2) : topic.delete());
      await scenario.sleep(25_000);
      assert.deepEqual([store.keys(".log"), isDisputed(stage)], [stored, true]);
    }));
}
