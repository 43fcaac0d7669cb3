import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { connect } from "quiremq";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { freePortBase } from "../support/dev-ports.ts";
import { QUIRE } from "../support/run-quire.ts";
import { until } from "./test-cluster.ts";

/** Starts a command that runs brokers, waits until it prints `ready`, and then closes its output. */
async function startUnread(
  t: TestContext,
  args: readonly string[],
  ready: string,
): Promise<{ child: ChildProcess; output: string }> {
  const child = spawn(process.execPath, [QUIRE, ...args], { stdio: ["ignore", "pipe", "pipe"] });
  t.after(() => child.kill("SIGKILL"));
  let output = "";
  child.stdout.on("data", (text: Buffer) => {
    output += text.toString();
  });
  await until(`quire ${args[0]} is ready`, () => output.includes(ready));
  child.stdout.destroy();
  child.stderr.destroy();
  return { child, output };
}

async function writeRecord(address: string): Promise<void> {
  const quire = await connect({ brokers: [address] });
  const topic = quire.topic("unread");
  await topic.create({ ifNotExists: true });
  await topic.send("still served");
  await quire.close();
}

const isRunning = (pid: number): boolean => {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
};

function newFolder(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), "quire-test-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

test("a broker whose log output is closed continues to serve, and stops on SIGHUP", async (t) => {
  const [port, peerPort] = await freePorts(2);
  const [address, peerAddress] = [`127.0.0.1:${port}`, `127.0.0.1:${peerPort}`];
  const flags = [
    "--data-folder",
    join(newFolder(t), "1"),
    "--listen",
    address,
    "--peer-listen",
    peerAddress,
    "--http-listen",
    "off",
    "--log-level",
    "debug",
  ];
  const { child } = await startUnread(t, ["server", ...flags], '"serving"');
  await writeRecord(address);
  assert.equal(child.exitCode, null);
  const exit = once(child, "exit");
  child.kill("SIGHUP");
  assert.deepEqual(await exit, [0, null]);
});

test("quire dev continues after its output is closed, and its brokers end when it is killed", async (t) => {
  const portBase = await freePortBase();
  const { child, output } = await startUnread(
    t,
    ["dev", "--data", newFolder(t), "--port-base", String(portBase), "--verbose"],
    "Ctrl-C stops the cluster.",
  );
  const pids = [...output.matchAll(/^\d +127\S+ +(\d+)/gm)].map(([, pid]) => Number(pid));
  assert.equal(pids.length, 3);
  await writeRecord(`127.0.0.1:${portBase}`);
  assert.equal(child.exitCode, null);
  child.kill("SIGKILL");
  await until("all brokers have ended", () => !pids.some(isRunning));
});
