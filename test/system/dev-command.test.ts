import assert from "node:assert/strict";
import { type ChildProcess, execFileSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import type { PlaygroundAnswer } from "../../src/console/api/messages.ts";
import { ErrorCode } from "../../src/protocols/kafka/protocol/error-codes.ts";
import { MetadataClient } from "../../src/protocols/kafka/tools/wire-client/generated/metadata.ts";
import { KafkaConnection } from "../../src/protocols/kafka/tools/wire-client/kafka-connection.ts";
import { freePortBase } from "../support/dev-ports.ts";
import { ReusedQuire } from "../support/reused-quire.ts";
import { type QuireResult, runQuire } from "../support/run-quire.ts";
import { until, WAIT_MS_MAX } from "../support/until.ts";

const commands = new ReusedQuire();
after(() => commands.close());

/** A running `quire dev`. `stop` sends SIGINT, like Ctrl-C. */
interface Dev {
  readonly portBase: number;
  readonly child: ChildProcess;
  readonly output: string;
  readonly ended: Promise<QuireResult>;
  stop(): Promise<QuireResult>;
}

/** Starts `quire dev` and waits until it is ready. */
async function startDev(
  folder: string,
  portBase: number,
  flags: readonly string[] = [],
  environment: Readonly<Record<string, string>> = {},
): Promise<Dev> {
  let ended: Promise<QuireResult> | undefined;
  const ready = new Promise<{ child: ChildProcess; output: string }>((resolve, reject) => {
    ended = runQuire(["dev", "--data", folder, "--port-base", String(portBase), ...flags], {
      environment,
      onOutput: (child, output) => {
        if (/Ctrl-C stops the cluster\.|^}$/m.test(output)) resolve({ child, output });
      },
    });
    ended.then(({ code, stderr }) => reject(new Error(`quire dev ended with ${code}: ${stderr}`)), reject);
  });
  const { child, output } = await ready;
  return {
    portBase,
    child,
    output,
    ended: ended as Promise<QuireResult>,
    stop: async () => {
      child.kill("SIGINT");
      return (await ended) as QuireResult;
    },
  };
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

/** Runs the first program of the README, as a user would, and returns its output. */
function runFirstProgram(folder: string, portBase: number): string {
  const program = /```js\n(.+?)```/s.exec(readFileSync("README.md", "utf8"))?.[1] ?? "";
  const file = join(folder, "first.mjs");
  writeFileSync(
    file,
    program.replace('"quiremq"', JSON.stringify(import.meta.resolve("quiremq"))).replace("9701", String(portBase)),
  );
  return execFileSync(process.execPath, [file], { encoding: "utf8" });
}

test("a user can start a local cluster, use it, lose a broker, stop the cluster, find all records after the next start, and use Kafka's clients", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-dev-"));
  let dev = await startDev(folder, await freePortBase());
  t.after(async () => {
    await dev.stop();
    rmSync(folder, { recursive: true, force: true });
  });
  const { portBase } = dev;
  const brokers = ["--brokers", [0, 1, 2].map((at) => `127.0.0.1:${portBase + at}`).join(",")];
  const quire = (args: readonly string[], input = ""): Promise<QuireResult> =>
    commands.run([...args, ...brokers], { input });
  const succeed = async (args: readonly string[], input?: string): Promise<string> => {
    const { code, stdout, stderr } = await quire(args, input);
    assert.equal(code, 0, `quire ${args.join(" ")}: ${stderr}`);
    return stdout;
  };
  assert.match(dev.output, /Quire is running: 3 brokers/);
  assert.ok(dev.output.includes(`Open http://127.0.0.1:${portBase - 101} to see`));
  assert.match(dev.output, /quire topic create numbers/);

  assert.match(await succeed(["topic", "create", "orders", "--partitions", "3"]), /3 partitions, N=3 W=2 R=2/);
  await succeed(["produce", "orders"], "one\ntwo\nthree\n");
  assert.match(
    await succeed(["cluster", "status", "--wait", "--timeout", "60s"]),
    /Every partition has a leader and all its replicas/,
  );
  assert.match(
    await succeed(["topic", "explain", "orders"]),
    /Now all 3 partitions: all replicas complete\. Writes continue if one broker fails/,
  );
  assert.match(await succeed(["topic", "describe", "orders"]), /PARTITION +LEADER/);
  assert.match(await succeed(["topic", "list"]), /orders +3 +3 +2 +2/);
  assert.equal((await quire(["topic", "create", "orders"])).code, 5);

  const pid = Number(/^1 +\S+ +(\d+)/m.exec(dev.output)?.[1]);
  process.kill(pid, "SIGKILL");
  await succeed(["produce", "orders"], "four\n");
  assert.match((await succeed(["topic", "explain", "orders"])).toString(), /broker 1 down/);
  assert.deepEqual((await succeed(["consume", "orders", "--count", "4"])).trim().split("\n").sort(), [
    "four",
    "one",
    "three",
    "two",
  ]);

  const stopped = await dev.stop();
  assert.equal(stopped.code, 0, stopped.stderr);
  assert.match(stopped.stderr, /Broker 1 ended unexpectedly \(SIGKILL\)\. Still running: 2 brokers/);
  assert.match(stopped.stderr, /Stopped\. The data stays in/);

  // Settings for production in the environment change nothing: the brokers still serve callers without TLS and
  // credentials, on loopback.
  const production = join(folder, "production.yaml");
  writeFileSync(
    production,
    JSON.stringify({
      tls: { certFile: "a", keyFile: "b", caFile: "c", mode: "require" },
      security: { required: true },
    }),
  );
  const kafka = [10, 11, 12].map((at) => `127.0.0.1:${portBase + at}`);
  dev = await startDev(folder, portBase, ["--kafka-port-base", String(portBase + 10)], {
    QUIRE_CONFIG: production,
    QUIRE_AUTH_MODE: "required",
    QUIRE_ADVERTISE: "127.0.0.1:1",
  });
  assert.deepEqual((await succeed(["consume", "orders", "--to-end"])).trim().split("\n").sort(), [
    "four",
    "one",
    "three",
    "two",
  ]);
  assert.equal(await succeed(["topic", "delete", "orders"]), "Topic orders and its records are deleted.\n");
  assert.equal((await quire(["topic", "describe", "orders"])).code, 4);

  assert.equal(runFirstProgram(folder, portBase), "customer-7 { id: 1, sum: 90 }\n");
  assert.equal(runFirstProgram(folder, portBase), "customer-7 { id: 1, sum: 90 }\n".repeat(2));

  assert.ok(dev.output.includes(`bootstrap.servers=${kafka.join()}\n`));
  using connection = await KafkaConnection.open(kafka[0] ?? "", { timeoutMs: WAIT_MS_MAX });
  const ask = () =>
    connection.send(MetadataClient, 12, { topics: [{ name: "greetings" }], allowAutoTopicCreation: true });
  assert.notEqual((await ask()).topics[0]?.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  assert.match(await succeed(["topic", "list"]), /greetings +1 +3/);
  await until(async () => (await ask()).brokers.map(({ host, port }) => `${host}:${port}`).join() === kafka.join());
});

test("the console of quire dev kills a broker and starts it again, and a paused broker ends even if quire dev is killed", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-dev-"));
  const portBase = await freePortBase();
  // The usual port of the console. It then takes another one.
  const other = createServer().listen(portBase - 101, "127.0.0.1");
  await once(other, "listening");
  const dev = await startDev(folder, portBase, ["--json"]);
  const { consoleUrl: url, brokers } = JSON.parse(dev.output) as { consoleUrl: string; brokers: { pid: number }[] };
  const pids = brokers.map(({ pid }) => pid);
  t.after(() => {
    other.close();
    for (const pid of [dev.child.pid ?? 0, ...pids]) if (isRunning(pid)) process.kill(pid, "SIGKILL");
    rmSync(folder, { recursive: true, force: true });
  });
  const change = async (nodeId: number, action: string): Promise<string | undefined> => {
    const request = {
      method: "POST",
      headers: { "content-type": "application/json", origin: url },
      body: JSON.stringify({ action }),
    };
    const response = await fetch(`${url}/api/playground/brokers/${nodeId}`, request);
    const answer = (await response.json()) as PlaygroundAnswer;
    assert.equal(response.status, 200, JSON.stringify(answer));
    return answer.brokers.find((broker) => broker.nodeId === nodeId)?.state;
  };
  const isComplete = ["cluster", "status", "--wait", "--timeout", "60s", "--brokers", `127.0.0.1:${dev.portBase + 1}`];

  assert.equal(await change(1, "kill"), "stopped");
  assert.ok(!isRunning(pids[0] ?? 0));
  assert.equal(await change(1, "start"), "running");
  assert.equal((await commands.run(isComplete)).code, 0);

  assert.equal(await change(2, "pause"), "paused");
  dev.child.kill("SIGKILL");
  await until(() => !pids.some(isRunning), "all brokers have ended");
  const { stderr } = await dev.ended;
  assert.match(
    stderr,
    /Broker 1 was killed in the console, which can also start it again\.\nBroker 1 is running again\.\nBroker 2 is paused/,
  );
  assert.doesNotMatch(stderr, /unexpectedly/);
});

test("Ctrl-C during the start stops quire dev with a message", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-dev-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const portBase = await freePortBase();
  const moments = {
    "the brokers load their code": () => true,
    "the brokers form a cluster": () => [1, 2, 3].every((nodeId) => existsSync(join(folder, `broker-${nodeId}`))),
  };
  for (const [when, hasCome] of Object.entries(moments)) {
    let isStarting = false;
    const ran = commands.run(["dev", "--data", folder, "--port-base", String(portBase)], {
      onOutput({ stderr }) {
        isStarting = stderr.includes("Starting");
      },
    });
    await until(() => isStarting && hasCome(), when);
    commands.signal("SIGINT");
    const { code, stderr } = await ran;
    assert.equal(code, 0, `while ${when}: ${stderr}`);
    assert.match(stderr, /Stopped/);
  }
});

test("quire dev names a port that is in use, and how to choose others", async (t) => {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.after(() => server.close());
  const { port } = server.address() as { port: number };
  const { code, stderr } = await commands.run([
    "dev",
    "--port-base",
    String(Math.min(port, 65_400)),
    "--data",
    join(tmpdir(), "quire-never"),
  ]);
  assert.equal(code, 2);
  assert.match(
    stderr,
    /port \d+ is in use; is a cluster running here already\? To start another one, choose other ports: --port-base/,
  );
  const forKafka = await commands.run([
    "dev",
    "--kafka-port-base",
    String(Math.min(port, 65_400)),
    "--data",
    join(tmpdir(), "quire-never"),
  ]);
  assert.match(forKafka.stderr, /port \d+ is in use; .* --kafka-port-base/);
});
