import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/client/index.ts";
import type { Acknowledgement } from "../../../src/console/api/messages.ts";
import type { Playground, PlaygroundBroker } from "../../../src/console/playground.ts";
import { connected, until } from "../../client/harness.ts";
import { serveApi } from "./harness.ts";

const stopped = async (): Promise<never> => {
  throw new QuireError("BROKER_UNREACHABLE", "all brokers are down");
};

function fakePlayground(): Playground {
  const brokers: PlaygroundBroker[] = [{ nodeId: 1, address: "127.0.0.1:9501", state: "stopped" }];
  return {
    brokers: () => brokers,
    async change(nodeId, action) {
      if (nodeId !== 1 || action !== "start")
        throw new QuireError("INVALID_FIELD", `broker ${nodeId} cannot ${action}`);
      brokers[0] = { nodeId: 1, address: "127.0.0.1:9501", state: "running" };
    },
  };
}

test("brokers can be started although none of them answers", async (context) => {
  const api = await serveApi(context, stopped, { playground: fakePlayground() });
  const brokers = async (): Promise<unknown> => ((await api.get("/playground")).json as { brokers: unknown }).brokers;
  assert.deepEqual(await brokers(), [{ nodeId: 1, address: "127.0.0.1:9501", state: "stopped" }]);
  assert.equal((await api.post("/playground/brokers/1", { action: "kill" })).status, 400);
  assert.equal((await api.post("/playground/brokers/1", { action: "start" })).status, 200);
  assert.deepEqual(await brokers(), [{ nodeId: 1, address: "127.0.0.1:9501", state: "running" }]);
});

test("without a playground, its addresses do not exist", async (context) => {
  const api = await serveApi(context, stopped);
  assert.equal((await api.get("/playground")).status, 404);
  assert.equal((await api.post("/playground/brokers/1", { action: "kill" })).status, 404);
});

test("all viewers see the acknowledgements of one sender, which stops with the last of them", async (context) => {
  const { cluster, quire } = await connected(context);
  const api = await serveApi(context, quire, { playground: fakePlayground() });
  const closing = new AbortController();
  const watch = async (): Promise<Acknowledgement> => {
    const response = await fetch(`${api.url}/playground/acknowledgements`, {
      method: "POST",
      body: "{}",
      signal: closing.signal,
    });
    const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
    const first = (await reader?.read())?.value ?? "";
    return JSON.parse(first.split("\n")[0] ?? "") as Acknowledgement;
  };
  for (const { partition, tookMs } of await Promise.all([watch(), watch()])) {
    assert.equal(partition, 0);
    assert.ok(tookMs !== undefined);
  }
  assert.equal(cluster.topics.get("playground-acknowledgements")?.partitions.length, 1);
  closing.abort();
  const sent = (): number => cluster.partition("playground-acknowledgements", 0).nextOffset;
  let before = -1;
  await until(async () => {
    const isUnchanged = sent() === before;
    before = sent();
    await new Promise((resolve) => setTimeout(resolve, 100));
    return isUnchanged && sent() === before;
  });
});
