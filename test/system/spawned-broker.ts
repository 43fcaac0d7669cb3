import { readFileSync } from "node:fs";
import { join } from "node:path";
import { BrokerProcess } from "../../src/tools/local-cluster/broker-process.ts";
import type { InProcessCluster } from "../support/in-process-cluster.ts";

/**
 * One broker of an `InProcessCluster` in a process of its own, so that a test can kill it without paying for the
 * processes of the other brokers.
 */
export class SpawnedBroker extends BrokerProcess implements AsyncDisposable {
  /** Does not start the broker. */
  constructor(cluster: InProcessCluster, nodeId: number) {
    const { address, flags } = cluster.broker(nodeId);
    super({ nodeId, address, flags, logFile: join(cluster.folder, `broker-${nodeId}.log`) });
  }

  /** Stops a broker in this process, starts it in its own, and waits until the cluster is complete. */
  static async replace(cluster: InProcessCluster, nodeId: number): Promise<SpawnedBroker> {
    await cluster.untilComplete();
    await cluster.broker(nodeId).stop();
    const broker = new SpawnedBroker(cluster, nodeId);
    await broker.start();
    await cluster.untilComplete();
    return broker;
  }

  /** The output since the last start. */
  get output(): string {
    return readFileSync(this.logFile, "utf8");
  }

  /** Kills the process and waits for its end. */
  kill(): Promise<void> {
    this.signal("SIGKILL");
    return this.gone();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }
}
