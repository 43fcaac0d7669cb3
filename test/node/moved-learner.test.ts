import assert from "node:assert/strict";
import { test } from "node:test";
import { type RunningBroker, startBroker } from "../../src/node/broker.ts";
import { resolve } from "../../src/node/settings.ts";
import { hostOf } from "../../src/testing/broker-configs.ts";
import { MemoryDisk } from "../../src/testing/disk/memory-disk.ts";
import type { SimProcess } from "../../src/testing/kernel/sim-process.ts";
import { SimNetwork } from "../../src/testing/network/sim-network.ts";
import { TestMachine } from "../../src/testing/test-machine.ts";
import { TestTimeline } from "../../src/testing/test-timeline.ts";

/** Brokers in memory. 1 to 3 are founders, and 4 joins through 1. */
class MovingCluster {
  readonly timeline = new TestTimeline({ seed: 1, dateMs: 0, onFailure: assert.ifError });
  readonly network = new SimNetwork(this.timeline, this.timeline.random("network"));
  readonly running = new Map<number, RunningBroker>();
  readonly #hosts = new Map(
    [1, 2, 3, 4].map((id) => {
      const host = { machine: new TestMachine(this.timeline, hostOf(id)), disk: new MemoryDisk(() => {}), port: 9801 };
      return [id, host];
    }),
  );
  readonly #processes = new Map<number, SimProcess>();

  run(ms: number): Promise<void> {
    this.timeline.hurry(ms);
    return new Promise((done) => void this.timeline.after(ms, "waited", done));
  }

  start(id: number): void {
    const { machine, disk } = this.#host(id);
    const process = machine.start();
    this.#processes.set(id, process);
    const peers = [1, 2, 3].map((founder) => `${founder}@${this.#address(founder)}`).join(",");
    const addresses = { listen: `${hostOf(id)}:9701`, "peer-listen": this.#address(id) };
    const others = id <= 3 ? { peers } : { join: this.#address(1) };
    const flags = { "node-id": id, "data-folder": "/data", "disk-reserve-bytes": 0, ...addresses, ...others };
    const { random, pid } = process;
    const outside = { ...disk.portsOf(process), ...this.network.portsOf(process) };
    const ports = { clock: machine.clockOf(process), random, pid, ...outside };
    process.clock.soon(async () => this.running.set(id, await startBroker(resolve({ flags }).config, { ports })));
  }

  /** Kills a broker. It will start at another peer address. */
  move(id: number): void {
    this.#processes.get(id)?.die();
    this.running.delete(id);
    this.#host(id).port += 1;
  }

  close(): void {
    for (const process of this.#processes.values()) process.die();
    this.timeline.stop();
  }

  #host(id: number) {
    return this.#hosts.get(id) ?? assert.fail(`no broker ${id}`);
  }

  #address(id: number): string {
    return `${hostOf(id)}:${this.#host(id).port}`;
  }
}

test("a moved broker finds a moved controller, although the former one's resignation overtook its entries", async (t) => {
  const cluster = new MovingCluster();
  t.after(() => cluster.close());
  const { faults } = cluster.network;
  for (const id of [1, 2, 3, 4]) cluster.start(id);
  await cluster.run(10_000);

  // Broker 4 holds the messages of controller 1 while it waits for its silent witnesses. Meanwhile, 1 resigns.
  for (const id of [2, 3, 4]) cluster.move(id);
  faults.partition([1, 4].map(hostOf), [2, 3].map(hostOf));
  cluster.start(4);
  await cluster.run(3_000);
  for (const id of [2, 3]) cluster.start(id);
  await cluster.run(5_000);
  faults.heal();
  await cluster.run(60_000);

  const answers = [1, 2, 3, 4].map((id) => (cluster.running.get(id) ?? assert.fail(`${id} is down`)).notCaughtUp());
  await cluster.run(5_000);
  assert.deepEqual(await Promise.all(answers), [undefined, undefined, undefined, undefined]);
});
