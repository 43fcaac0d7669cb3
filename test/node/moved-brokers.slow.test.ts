import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { after, before, test } from "node:test";
import { untilClusterComplete } from "../../src/cli/status/until-complete.ts";
import { type RunningBroker, startBroker } from "../../src/node/broker.ts";
import { resolve } from "../../src/node/settings.ts";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { WAIT_MS_MAX } from "../support/until.ts";

/**
 * Brokers in this process whose peer addresses change. Each start uses the addresses of that moment as its
 * configuration.
 */
class MovingCluster {
  readonly #folder = fs.mkdtempSync(path.join(os.tmpdir(), "quire-test-"));
  readonly #brokers = new Map<number, RunningBroker>();
  readonly ports = new Map<number, number>();

  async close(): Promise<void> {
    await Promise.all([...this.#brokers.values()].map((broker) => broker.stop()));
    fs.rmSync(this.#folder, { recursive: true, force: true });
  }

  async move(...nodeIds: readonly number[]): Promise<void> {
    const ports = await freePorts(nodeIds.length);
    for (const [at, nodeId] of nodeIds.entries()) this.ports.set(nodeId, ports[at] as number);
  }

  /** Brokers 1 to 3 are founders; all others join through broker 1. */
  async start(...nodeIds: readonly number[]): Promise<void> {
    await Promise.all(
      nodeIds.map(async (nodeId) => {
        const peers = [1, 2, 3].map((id) => `${id}@127.0.0.1:${this.ports.get(id)}`).join(",");
        const others = nodeId <= 3 ? { peers } : { join: `127.0.0.1:${this.ports.get(1)}` };
        const addresses = { listen: "127.0.0.1:0", "peer-listen": `127.0.0.1:${this.ports.get(nodeId)}` };
        const flags = {
          "node-id": nodeId,
          "data-folder": path.join(this.#folder, String(nodeId)),
          "disk-reserve-bytes": 0,
          ...addresses,
          ...others,
        };
        this.#brokers.set(nodeId, await startBroker(resolve({ flags }).config));
      }),
    );
  }

  async stop(...nodeIds: readonly number[]): Promise<void> {
    await Promise.all(nodeIds.map((nodeId) => this.#brokers.get(nodeId)?.stop()));
  }

  /** Waits until every broker is connected to all others and the cluster metadata has a leader. */
  async untilWhole(): Promise<void> {
    const brokers = [...this.#brokers.values()];
    assert.deepEqual(
      brokers.map(({ peerAddress }) => peerAddress).sort(),
      [...this.ports.values()].map((port) => `127.0.0.1:${port}`).sort(),
    );
    for (const { address } of brokers)
      await untilClusterComplete([address], { brokers: brokers.length, timeoutMs: WAIT_MS_MAX });
  }
}

const cluster = new MovingCluster();
before(async () => {
  await cluster.move(1, 2, 3, 4);
  await cluster.start(1, 2, 3);
  await cluster.start(4);
  await cluster.untilWhole();
});
after(() => cluster.close());

test("a broker finds others that have moved, although it knows only their old addresses", async () => {
  for (const moved of [[2], [2, 3, 4]]) {
    await cluster.stop(...moved);
    await cluster.move(...moved);
    await cluster.start(...moved);
    await cluster.untilWhole();
  }
});

test("brokers that have all moved at once find each other through the new `peers`", async () => {
  await cluster.stop(1, 2, 3, 4);
  await cluster.move(1, 2, 3, 4);
  await cluster.start(1, 2, 3, 4);
  await cluster.untilWhole();
});
