/** The public interface of `quiremq/testing`. */

export { startTestCluster } from "./start-test-cluster.ts";
export type { TestClock, TestCluster, TestClusterOptions } from "./test-cluster.ts";
