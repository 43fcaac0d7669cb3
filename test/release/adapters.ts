/** Wrappers for the test helpers of the last release. The modules that `released-project.ts` writes import them. */
import assert from "node:assert/strict";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import type { ClusterOptions } from "../support/in-process-cluster.ts";

interface Cluster {
  readonly untilComplete?: ((brokers: number) => Promise<void>) | undefined;
}

interface Starter {
  start(options?: ClusterOptions): Promise<Cluster>;
}

/**
 * Starts the brokers of a release's `TestCluster` with steady leaders, and with the listeners and defaults of
 * `InProcessCluster`.
 */
export function steadyClusters(released: Starter): Starter {
  return {
    async start(options = {}) {
      const { brokers = 3 } = options;
      // The brokers would share the default HTTP port.
      const httpFlags = options.http ? [] : ["--http-listen", "off"];
      const flags = ["--timing-election-timeout-ms", "60s", ...httpFlags, ...(options.flags ?? [])];
      const addresses: Record<string, string[]> = {};
      for (const protocol of ["amqp", "mqtt", "rocketmq"] as const) {
        if (!options[protocol]) continue;
        assert.equal(brokers, 1, `brokers of a cluster with ${protocol}`);
        const address = `127.0.0.1:${(await freePorts(1))[0]}`;
        flags.push(`--${protocol}-listen`, address);
        addresses[`${protocol}Addresses`] = [address];
      }
      const cluster = await released.start({ ...options, flags });
      return Object.assign(cluster, addresses, { untilComplete: cluster.untilComplete?.bind(cluster, brokers) });
    },
  };
}

/**
 * Starts the clusters that a release runs in the test's process. The package does not export its broker, so a single
 * broker becomes a process. Several brokers with the listener of a protocol are those of this clone.
 */
export function inProcessClusters(processes: Starter): Starter {
  return {
    async start(options = {}) {
      const { brokers = 3, amqp, mqtt, rocketmq, remoting, flags = [] } = options;
      if (!remoting && (brokers === 1 || !(amqp || mqtt || rocketmq))) return await processes.start(options);
      const { InProcessCluster, STEADY_LEADERS } = await import("../support/in-process-cluster.ts");
      return await InProcessCluster.start({ ...options, flags: [...STEADY_LEADERS, ...flags] });
    },
  };
}
