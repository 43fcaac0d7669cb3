import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { bytes, connect, type Quire } from "quiremq";
import { BrokerProcess } from "../../src/tools/local-cluster/broker-process.ts";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { pidsOf } from "../support/pids-of.ts";
import { until } from "../support/until.ts";
import { CheckedLoad } from "./checked-load.ts";

/** Three machines with two brokers each. */
async function machinesIn(folder: string): Promise<BrokerProcess[]> {
  const [first = 0] = await freePorts(12);
  const address = (nodeId: number, offset: number): string => `127.0.0.1:${first + 4 * (nodeId - 1) + offset}`;
  const peers = [1, 2, 3].map((nodeId) => `${nodeId}@${address(nodeId, 2)}`).join(",");
  return [1, 2, 3].map((nodeId) => {
    const flags = [
      ...["--processes", "2", "--node-id", `${nodeId}`, "--peers", peers, "--data-folder", join(folder, `${nodeId}`)],
      ...["--listen", address(nodeId, 0), "--peer-listen", address(nodeId, 2), "--http-listen", "off"],
    ];
    return new BrokerProcess({ nodeId, address: address(nodeId, 0), flags, logFile: join(folder, `${nodeId}.log`) });
  });
}

test("three machines of two brokers lose nothing with a whole machine, and each machine looks after its brokers", async (context) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-machines-"));
  const machines = await machinesIn(folder);
  const [one, two, three] = machines;
  assert.ok(one && two && three);
  let quire: Quire | undefined;
  context.after(async () => {
    await quire?.close();
    await Promise.all(machines.map((machine) => machine.stop()));
    rmSync(folder, { recursive: true });
  });
  await Promise.all(machines.map((machine) => machine.start()));
  const client = await connect({ brokers: [one.address] });
  quire = client;
  const connected = async (): Promise<string> =>
    (await client.cluster()).brokers.flatMap(({ nodeId, alive }) => (alive ? nodeId : [])).join(" ");
  await until(async () => (await connected()) === "1 2 3 1001 1002 1003");
  const topic = client.topic("orders", { serializer: bytes });
  await topic.create({ partitions: 6 });
  for (const { replicas } of (await topic.describe()).partitionStates)
    assert.deepEqual(replicas.map((nodeId) => nodeId % 1_000).sort(), [1, 2, 3]);
  await using load = new CheckedLoad(topic);
  await load.untilAcknowledged("by all brokers");

  for (const pid of [three.pid, ...pidsOf(three, 3), ...pidsOf(three, 1003)]) process.kill(pid, "SIGKILL");
  await three.gone();
  await load.untilAcknowledged("without a machine");
  await load.stop();
  await load.check();
  await Promise.all([0, 1, 2, 3, 4, 5].map((partition) => topic.send(Buffer.from("still writable"), { partition })));

  for (const pid of pidsOf(two, 1002)) process.kill(pid, "SIGKILL");
  await until(async () => pidsOf(two, 1002).length === 2 && (await connected()) === "1 2 1001 1002");

  // `gone` waits for the end of the output, which the brokers share with their supervisor.
  two.signal("SIGKILL");
  await two.gone();
  assert.equal(await one.stop(), true);
});
