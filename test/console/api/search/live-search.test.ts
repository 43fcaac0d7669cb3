import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { systemClock } from "../../../../src/base/system-ports.ts";
import { text } from "../../../../src/client/index.ts";
import { followNewest } from "../../../../src/console/api/search/live-search.ts";
import { startTestCluster } from "../../../../src/testing/index.ts";
import { connected, gate, until } from "../../../client/harness.ts";
import { TurnClock } from "../../../support/turn-clock.ts";
import { serveApi } from "../harness.ts";

test("a live search whose reader ends while the browser is slow writes nothing after its own end", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t");
  const topic = quire.topic<string>("t", { serializer: text });
  const browser = gate();
  const events: string[] = [];
  const following = followNewest({
    topic,
    partitions: undefined,
    matches: () => true,
    clock: systemClock,
    signal: new AbortController().signal,
    async write({ kind }) {
      events.push(kind);
      if (kind === "record") await browser.opened;
    },
  });
  await until(() => events.length > 0);
  await topic.sendAll(["a", "b", "c"]);
  await until(() => events.includes("record"));
  const ended = following.then(() => events.push("end"));
  await quire.close({ timeoutMs: 0 });
  await nextTurn();
  browser.open();
  await ended;
  await nextTurn();
  assert.equal(events.at(-1), "end", events.join());
});

test("a live search names a partition without a leader, and follows the others", async (context) => {
  const cluster = await startTestCluster();
  context.after(() => cluster.stop());
  const quire = await cluster.connect();
  const topic = quire.topic("t", { serializer: text });
  await topic.create({ partitions: 2, replicas: 1 });
  await topic.send("old", { partition: 1 });
  cluster.kill((await topic.partitions())[1]?.leader ?? 0);
  const clock = new TurnClock();
  const api = await serveApi(context, quire, {}, clock);
  const response = await clock.hurry(fetch(`${api.url}/topics/t/records?from=live`));
  let lines = "";
  for await (const received of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    if (lines === "") await topic.send("new", { partition: 0 });
    lines += received;
    if (lines.includes('"preview":"new"')) break;
  }
  assert.match(lines, /"unavailable":\[1\].*"preview":"new"/s);
});
