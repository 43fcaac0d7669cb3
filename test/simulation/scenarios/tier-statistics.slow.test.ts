import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId, replicaId } from "../../../src/base/ids.ts";
import { KIB } from "../../../src/base/limits.ts";
import { finish } from "../../../src/base/scheduler/sliced.ts";
import { sumStores } from "../../../src/base/topics/tier-sums.ts";
import { reportCompleteness } from "../../../src/core/cluster/completeness.ts";
import { onTierStage } from "./tier-stage.ts";

test("statistics and plans of moves follow the uploads through an outage of the store", () =>
  onTierStage(
    async ({ quire, topic, scenario, store, fill, uploaded }) => {
      const measure = async (afterMs: number) => {
        await scenario.sleep(afterMs);
        const [[partition], { items }, { problems }] = await Promise.all([
          quire.statistics().partitions(topic.name),
          quire.statistics().topics(),
          quire.statistics().cluster(),
        ]);
        assert.equal(items.find((item) => item.topic === topic.name)?.tier?.storedBytes, partition?.tier?.storedBytes);
        const plan = await quire.admin.planReplicas(topic.name, 3);
        return {
          ...(partition?.tier ?? assert.fail()),
          copied: plan.bytes,
          kinds: problems.flatMap(({ kind }) => (kind.startsWith("STORE_") ? kind : [])),
        };
      };
      await fill(3);
      await uploaded();
      const served = store.requests.filter(({ key }) => !key.startsWith("claims/roll-")).length;
      store.faultOf = () => "down";
      await fill(2);
      const down = await measure(25_000);
      assert.deepEqual(
        [down.storedBytes, down.lagBytes, down.copied].map((bytes) => Math.floor(bytes / (128 * KIB))),
        [3, 2, 2],
      );
      assert.deepEqual(down.kinds, ["STORE_FAILING"]);
      const counted = sumStores((await quire.statistics().cluster()).brokers) ?? assert.fail();
      assert.deepEqual([counted.requests - counted.failedRequests, counted.failedRequests > 0], [served, true]);
      store.faultOf = () => undefined;
      await uploaded();
      const up = await measure(3_000);
      assert.deepEqual([Math.floor(up.storedBytes / (128 * KIB)), up.lagBytes, up.lagMs, up.kinds], [5, 0, 0, []]);
    },
    { replicas: 2, settings: { tiered: true, localRetentionMs: 0 } },
  ));

test("a new replica lacks only the records that are not uploaded", () =>
  onTierStage(async ({ scenario, fill, uploaded, replicaOn }) => {
    await fill(3).then(uploaded);
    await fill(1);
    const { configuration, replicaSetId } = replicaOn() ?? assert.fail();
    const targetOf = () => ({ ...configuration, voters: [{ nodeId: nodeId(4), replicaId: replicaId(99) }] });
    const { lagging } = finish(
      reportCompleteness({ host: scenario.leader?.replicas ?? assert.fail(), targetOf }, [replicaSetId]),
    );
    // The estimate spreads the four records evenly over all entries.
    assert.ok([1, 2].includes(lagging[0]?.missing?.records ?? 0));
  }));
