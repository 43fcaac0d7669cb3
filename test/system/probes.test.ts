import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { BrokerProcess } from "../../src/tools/local-cluster/broker-process.ts";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { ReusedQuire } from "../support/reused-quire.ts";
import { until } from "./test-cluster.ts";

/** The status and text of an answer, or undefined if the connection failed. */
const probe = (url: string): Promise<string | undefined> =>
  fetch(url).then(
    async (answer) => `${answer.status} ${(await answer.text()).trim()}`,
    () => undefined,
  );

test("the probes follow a broker from its start to its stop, which a browser with a live search does not delay", async (context) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-test-"));
  const ports = await freePorts(6);
  const address = (at: number): string => `127.0.0.1:${ports[at]}`;
  const peers = `1@${address(2)},2@${address(3)}`;
  const [first, second] = [1, 2].map((nodeId) => {
    const flags = [
      "--node-id",
      String(nodeId),
      "--data-folder",
      join(folder, String(nodeId)),
      "--peers",
      peers,
      "--listen",
      address(nodeId - 1),
    ];
    flags.push("--peer-listen", address(nodeId + 1), "--http-listen", address(nodeId + 3));
    return new BrokerProcess({ nodeId, address: address(nodeId - 1), flags, logFile: join(folder, `${nodeId}.log`) });
  });
  assert.ok(first !== undefined && second !== undefined);
  context.after(async () => {
    await Promise.all([first.stop(), second.stop()]);
    rmSync(folder, { recursive: true, force: true });
  });
  const url = `http://${address(4)}`;

  const started = first.start();
  await until("the broker answers", async () => (await probe(`${url}/livez`)) === "200 ok");
  assert.match((await probe(`${url}/readyz`)) ?? "", /^503 the broker starts: .* other founders/);
  assert.match((await probe(`${url}/api/cluster`)) ?? "", /^503 .*does not belong to a cluster yet/);
  await using commands = new ReusedQuire();
  const health = (...flags: string[]) => commands.run(["health", "--http-listen", address(4), ...flags]);
  const [isLive, isComplete] = await Promise.all([health("--check", "live"), health("--check", "complete")]);
  assert.deepEqual([isLive.code, isLive.stdout, isComplete.code], [0, "ok\n", 3]);
  assert.match(isComplete.stderr, /^quire: the broker starts: /);
  await Promise.all([started, second.start()]);
  await until("the broker is ready", async () => (await probe(`${url}/readyz`)) === "200 ok");
  await until("the broker has caught up", async () => (await probe(`${url}/completez`)) === "200 ok");

  assert.equal(((await (await fetch(`${url}/api/cluster`)).json()) as { servedBy: number }).servedBy, 1);

  const headers = { "content-type": "application/json", origin: url };
  await until(
    "the topic exists",
    async () =>
      (await fetch(`${url}/api/topics`, { method: "POST", headers, body: '{"name":"t","ifNotExists":true}' })).ok,
  );
  const live = await fetch(`${url}/api/topics/t/records?from=live`);
  const reader = live.body?.getReader();
  assert.ok(((await reader?.read())?.value?.length ?? 0) > 0);
  const stopped = first.stop();
  const answers: (string | undefined)[] = [];
  await until("the console has stopped", async () => {
    answers.push(await probe(`${url}/readyz`));
    return answers.at(-1) === undefined;
  });
  assert.equal(await stopped, true, "the process was not killed");
  const afterStop = await health();
  assert.deepEqual([afterStop.code, /no answer from .*\/readyz: .*ECONNREFUSED/.test(afterStop.stderr)], [3, true]);
  const isStopping = answers.slice(
    answers.findIndex((answer) => answer !== "200 ok"),
    -1,
  );
  assert.ok(
    isStopping.every((answer) => answer?.startsWith("503 ")),
    answers.join("\n"),
  );
  await assert.rejects(async () => {
    while ((await reader?.read())?.done === false);
  });
});
