import { jest, test } from "@jest/globals";
import { QuireError } from "quiremq";
import { startTestCluster } from "quiremq/testing";
import scenario from "./scenario.cjs";

test("with real timers", () => scenario({ startTestCluster, QuireError }));

test("with fake timers", () => {
  jest.useFakeTimers();
  return scenario({ startTestCluster, QuireError });
});
