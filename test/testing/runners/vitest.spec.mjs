import { QuireError } from "quiremq";
import { startTestCluster } from "quiremq/testing";
import { test, vi } from "vitest";
import scenario from "./scenario.cjs";

test("with real timers", () => scenario({ startTestCluster, QuireError }));

test("with fake timers", () => {
  vi.useFakeTimers();
  return scenario({ startTestCluster, QuireError }).finally(() => vi.useRealTimers());
});
