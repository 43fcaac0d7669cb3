/**
 * Three machines of four processes each, with one certificate for each machine. A process and then a whole machine are
 * killed under load, and the command line drains and replaces machines. `run-faults.ts` starts this program in a
 * process group of its own, and kills that group at the end.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { bytes, connect, type Quire } from "quiremq";
import { byMachine } from "../../src/base/cluster/by-machine.ts";
import { BrokerProcess } from "../../src/tools/local-cluster/broker-process.ts";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { makeCertificates } from "../support/certificates.ts";
import { pidsOf } from "../support/pids-of.ts";
import { runQuire } from "../support/run-quire.ts";
import { until } from "../support/until.ts";
import { CheckedLoad } from "../system/checked-load.ts";
import { MACHINES, type RunOptions } from "./run-options.ts";

const PROCESSES = 4;
const PARTITIONS = 24;
const PORTS_PER_MACHINE = 2 * PROCESSES;

const { folder } = JSON.parse(process.argv[2] ?? "{}") as RunOptions;
const stop = (): void => void process.kill(-process.pid, "SIGKILL");
process.once("message", stop).once("disconnect", stop);

const [firstPort = 0] = await freePorts(4 * PORTS_PER_MACHINE);
const certificates = await makeCertificates(join(folder, "certificates"), {
  brokers: [1, 2, 3, 4],
  coversMachine: true,
});
const clientAddress = (nodeId: number): string => `127.0.0.1:${firstPort + (nodeId - 1) * PORTS_PER_MACHINE}`;
const peerAddress = (nodeId: number): string => `127.0.0.1:${firstPort + (nodeId - 1) * PORTS_PER_MACHINE + PROCESSES}`;

function machineOf(nodeId: number, processes = PROCESSES): BrokerProcess {
  const { certFile, keyFile } = certificates.broker(nodeId);
  const settings = {
    "node-id": nodeId,
    processes,
    "data-folder": join(folder, `machine-${nodeId}`),
    listen: clientAddress(nodeId),
    "peer-listen": peerAddress(nodeId),
    "http-listen": "off",
    ...(nodeId <= 3
      ? { peers: [1, 2, 3].map((id) => `${id}@${peerAddress(id)}`).join(",") }
      : { join: peerAddress(1) }),
    "tls-cert-file": certFile,
    "tls-key-file": keyFile,
    "tls-ca-file": certificates.caFile,
    "tls-mode": "prefer",
  };
  const flags = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, String(value)]);
  return new BrokerProcess({
    nodeId,
    address: clientAddress(nodeId),
    flags,
    logFile: join(folder, `broker-${nodeId}.log`),
  });
}

/** Returns all that the command prints. */
async function command(line: string, { fails = false } = {}): Promise<string> {
  const { code, stdout, stderr } = await runQuire([...line.split(" "), "--brokers", clientAddress(1)]);
  console.log(`$ quire ${line}\n${stdout}${fails ? stderr : ""}`);
  assert.equal(code !== 0, fails, stderr);
  return stdout + stderr;
}

const untilConnected = (quire: Quire, count: number): Promise<void> =>
  until(
    async () => (await quire.cluster()).brokers.filter(({ alive }) => alive).length === count,
    `${count} brokers are connected`,
  );

const [one, two, three] = [machineOf(1), machineOf(2), machineOf(3)];
await Promise.all([one, two, three].map((machine) => machine.start()));
const quire = await connect({ brokers: [one.address] });
await untilConnected(quire, 3 * PROCESSES);
const topic = quire.topic("orders", { serializer: bytes });
await topic.create({ partitions: PARTITIONS });
const placesOf = async (): Promise<(readonly number[])[]> =>
  (await topic.describe()).partitionStates.map(({ replicas }) => replicas);
const machinesIn = (replicas: readonly number[]): number[] => replicas.map((nodeId) => nodeId % 1_000).sort();
for (const replicas of await placesOf()) assert.deepEqual(machinesIn(replicas), [1, 2, 3]);
await until(
  async () => (await quire.cluster()).brokers.every(({ replicas, leaders }) => replicas === 6 && leaders === 2),
  "each broker has 6 replicas, and leads 2 of them",
);
const load = new CheckedLoad(topic);
await load.untilAcknowledged("by all machines", 1_000);
assert.match(await command("cluster status --wait"), /broker-2 +4 of 4 brokers up +24 +\d+/);
assert.match(await command("machine remove 3 --yes", { fails: true }), /only 2 machines would remain/);
assert.ok((await quire.cluster()).brokers.every(({ state }) => state === "active"));

console.log("killing one process");
process.kill(pidsOf(two, 2002)[0] ?? assert.fail("broker 2002 has a process"), "SIGKILL");
await load.untilAcknowledged("after the death of a process", 1_000);
await until(() => pidsOf(two, 2002).length === 2, "the process is started again");
await untilConnected(quire, 3 * PROCESSES);
assert.deepEqual(
  [2, 1002, 3002].map((nodeId) => pidsOf(two, nodeId).length),
  [1, 1, 1],
);
await command("cluster status --wait");

await command("machine drain 2");
const drained = byMachine((await quire.cluster()).brokers).find(({ name }) => name === "broker-2")?.brokers;
assert.deepEqual(
  drained?.map(({ state }) => state),
  Array(PROCESSES).fill("drained"),
);
await command("machine resume broker-2");

console.log("killing a whole machine");
for (const pid of [three.pid, ...[3, 1003, 2003, 3003].flatMap((nodeId) => pidsOf(three, nodeId))])
  process.kill(pid, "SIGKILL");
await three.gone();
await untilConnected(quire, 2 * PROCESSES);
await load.untilAcknowledged("without a machine", 1_000);

const four = machineOf(4, 2);
await four.start();
await untilConnected(quire, 2 * PROCESSES + 2);
await command("machine replace 3 4 --yes");
for (const replicas of await placesOf()) assert.deepEqual(machinesIn(replicas), [1, 2, 4]);
await load.untilAcknowledged("with the new machine", 1_000);
await load.stop();
await load.check();
await command("cluster status --wait");
await quire.close();
await Promise.all([one, two, four].map((machine) => machine.stop()));
console.log(`success: ${MACHINES}; all ${load.acknowledged} acknowledged records are unchanged and in order`);
process.exit(0);
