import { test } from "node:test";
import { QuireError } from "quiremq";
import { startTestCluster } from "quiremq/testing";
import scenario from "./scenario.cjs";

test("with real timers", () => scenario({ startTestCluster, QuireError }));

test("with fake timers", (t) => {
  t.mock.timers.enable();
  return scenario({ startTestCluster, QuireError });
});
