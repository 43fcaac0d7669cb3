/** A killed broker applies the rise of its cluster again only when a leader reports it as committed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { FEATURE_LEVEL_MIN } from "../../../src/base/feature-level.ts";
import { RollbackStage } from "./rollback-stage.ts";

const RAISED = { foundingLevel: FEATURE_LEVEL_MIN - 1 };

test("a broker that is killed after the rise starts again without a quorum", () =>
  RollbackStage.run(
    async (stage) => {
      const { scenario, witness } = stage;
      await stage.send(3);
      for (const broker of scenario.brokers) broker.process?.die();
      witness.start();
      await scenario.until(() => (witness.replicas?.size ?? 0) > 1);
      assert.equal(witness.routing?.view.featureLevel, FEATURE_LEVEL_MIN);
    },
    1,
    RAISED,
  ));

test("a witness that is killed after the rise can give way to the other history", () =>
  RollbackStage.run(
    async (stage) => {
      const { victim, witness, absent, scenario } = stage;
      await stage.send(10);
      await stage.stop(absent);
      await scenario.sleep(3_000);
      const snapshot = victim.disk.copy();
      await stage.send(10);
      witness.process?.die();
      await stage.stop(victim);
      victim.disk.restore(snapshot);
      victim.start();
      absent.start();
      await stage.quire.close();
      stage.quire = (await scenario.connect()).quire;
      await stage.send(3);
      witness.start();
      await stage.untilComplete();
      assert.ok(witness.routing?.view.ready);
    },
    1,
    RAISED,
  ));
