import { types } from "node:util";
import { systemClock, systemRandom } from "../base/system-ports.ts";
import { checkNames, checkNumber, refuse } from "../client/options/option-checks.ts";
import { brokerConfigs } from "./broker-configs.ts";
import { MemoryCluster } from "./memory-cluster.ts";
import type { TestCluster, TestClusterOptions } from "./test-cluster.ts";

const BROKERS = { value: 3, min: 1, max: 9 };
const SEED = { value: 0, min: 0, max: Number.MAX_SAFE_INTEGER };
/** Brokers take the time 0 for an unknown time. */
const NOW = { value: 1, min: 1, max: Date.UTC(3000, 0) };

/**
 * Starts a cluster in this process: the real brokers, with memory in place of disks and ports. Resolves when all
 * brokers serve clients.
 *
 * @throws QuireError INVALID_SETTING if an option or a setting is invalid
 */
export async function startTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  checkNames("startTestCluster", options, ["brokers", "seed", "now", "settings"]);
  // Fake timers may begin at 0.
  const {
    brokers = BROKERS.value,
    seed = systemRandom.below(2 ** 32),
    now = Math.max(NOW.min, systemClock.wallMs()),
    settings = {},
  } = options;
  if (typeof settings !== "object" || settings === null || Array.isArray(settings)) {
    refuse("settings", 'settings is not an object; use one such as { "produce.recordBytesMax": "4KiB" }');
  }
  const cluster = new MemoryCluster({
    seed: checkNumber("seed", seed, SEED),
    dateMs: checkNumber("now", types.isDate(now) ? now.getTime() : now, NOW),
    configs: brokerConfigs(checkNumber("brokers", brokers, BROKERS), settings),
  });
  await cluster.start();
  return cluster;
}
