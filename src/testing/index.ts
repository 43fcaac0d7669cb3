/** The public interface of `quiremq/testing`. */

export { startTestCluster } from "./start-test-cluster.js";
export type { TestClock, TestCluster, TestClusterOptions } from "./test-cluster.js";
