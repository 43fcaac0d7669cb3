import assert from "node:assert/strict";
import { ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { LocalPlayground } from "../../../src/cli/local/local-playground.ts";
import { connect } from "../../../src/client/index.ts";
import { BrokerProcess } from "../../../src/tools/local-cluster/broker-process.ts";
import { freePorts } from "../../../src/tools/local-cluster/free-ports.ts";
import { pretendPlatform } from "../../support/pretend-platform.ts";
import { until } from "../../support/until.ts";

test("a broker can be paused, resumed, killed and started again, and a paused one can be stopped", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-playground-"));
  const [client, peer] = await freePorts(2);
  const deaths: string[] = [];
  const broker = new BrokerProcess({
    nodeId: 1,
    address: `127.0.0.1:${client}`,
    flags: [
      "--data-folder",
      join(folder, "data"),
      "--listen",
      `127.0.0.1:${client}`,
      "--peer-listen",
      `127.0.0.1:${peer}`,
      "--http-listen",
      "off",
    ],
    logFile: join(folder, "broker.log"),
    onDeath: (how) => deaths.push(how),
  });
  await broker.start();
  t.after(async () => {
    await broker.stop();
    rmSync(folder, { recursive: true, force: true });
  });
  const changes: string[] = [];
  const playground = new LocalPlayground([broker], ({ nodeId }, action) => changes.push(`${action} ${nodeId}`));
  const state = (): string | undefined => playground.brokers()[0]?.state;
  const refused = { reason: "INVALID_FIELD" };

  await assert.rejects(playground.change(2, "kill"), refused);
  await assert.rejects(playground.change(1, "start"), refused);
  await playground.change(1, "pause");
  assert.equal(state(), "paused");
  await assert.rejects(connect({ brokers: [broker.address], connectTimeoutMs: 500 }));
  await playground.change(1, "resume");
  assert.equal(state(), "running");
  const quire = await connect({ brokers: [broker.address], connectTimeoutMs: 60_000 });
  await quire.close();

  await playground.change(1, "pause");
  await playground.change(1, "kill");
  assert.equal(state(), "stopped");
  await playground.change(1, "start");
  assert.equal(state(), "running");
  assert.deepEqual(changes, ["pause 1", "resume 1", "pause 1", "kill 1", "start 1"]);
  assert.deepEqual(deaths, [], "the user has killed it");

  await playground.change(1, "pause");
  assert.equal(await broker.stop(), true);
  assert.equal(state(), "stopped");

  await playground.change(1, "start");
  await t.test("on Windows, a broker is not paused, and stops without a signal", async (windows) => {
    pretendPlatform(windows, "win32");
    const kill = windows.mock.method(ChildProcess.prototype, "kill");
    await assert.rejects(playground.change(1, "pause"), { reason: "UNSUPPORTED" });
    assert.equal(await broker.stop(), true);
    assert.equal(kill.mock.callCount(), 0);
  });
});

test("a suspended process continues when the process that has suspended it is killed", async (t) => {
  const module = new URL("../../../src/cli/local/resume-on-exit.ts", import.meta.url).href;
  // The inner process ends when the channel to its parent closes, like a broker.
  const script = `import { spawn } from "node:child_process";
    import { resumeOnExit } from ${JSON.stringify(module)};
    const child = spawn(process.execPath, ["--eval", "process.stdin.resume().on('end', () => process.exit()); console.log('ready')"], { stdio: ["pipe", "pipe", "inherit"] });
    child.stdout.once("data", () => {
      child.kill("SIGSTOP");
      resumeOnExit(child.pid);
      console.log(child.pid);
    });`;
  const parent = spawn(process.execPath, ["--input-type=module", "--eval", script], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const [line] = (await once(parent.stdout, "data")) as [Buffer];
  const pid = Number(line.toString());
  const isRunning = (): boolean => {
    try {
      return process.kill(pid, 0);
    } catch {
      return false;
    }
  };
  t.after(() => isRunning() && process.kill(pid, "SIGKILL"));
  assert.ok(isRunning());
  parent.kill("SIGKILL");
  await until(() => !isRunning(), "the inner process ends");
});
