/** The public interface of `quiremq/testing`. */
import type { TestCluster, TestClusterOptions } from "./test-cluster.js";
import * as bundle from "./testing-bundle.js";

export type { TestClock, TestCluster, TestClusterOptions } from "./test-cluster.js";

/**
 * Starts a cluster in this process: the real brokers, with memory in place of disks and ports. Resolves when all brokers serve clients.
 *
 * @throws QuireError INVALID_SETTING if an option or a setting is invalid
 */
export const startTestCluster = (options?: TestClusterOptions): Promise<TestCluster> => bundle.startTestCluster(options);
