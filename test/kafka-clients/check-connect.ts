import assert from "node:assert/strict";
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { startJava } from "../support/outside-clients/start-java.ts";
import { assertSame } from "./pipeline.ts";
import { commitProgress, GroupProgress } from "./progress.ts";
import { type Stage, stageTest } from "./stage.ts";

const CONVERTER = "org.apache.kafka.connect.storage.StringConverter";

async function startWorker(stage: Stage, url: string) {
  const file = stage.properties("worker", {
    "bootstrap.servers": stage.brokers,
    listeners: url,
    "group.id": "Connect",
    "config.storage.topic": "connect-configs",
    "offset.storage.topic": "connect-offsets",
    "offset.storage.partitions": 3,
    "status.storage.topic": "connect-status",
    "status.storage.partitions": 1,
    "key.converter": CONVERTER,
    "value.converter": CONVERTER,
    "exactly.once.source.support": "enabled",
    "consumer.isolation.level": "read_committed",
    "offset.flush.interval.ms": 500,
    "scheduled.rebalance.max.delay.ms": 0,
    "plugin.discovery": "service_load",
  });
  const worker = startJava(stage, "worker", ["org.apache.kafka.connect.cli.ConnectDistributed", file]);
  const isHealthy = () => fetch(`${url}/health`).then(({ ok }) => ok);
  await stage.until("the worker is ready", () => isHealthy().catch(() => false));
  return worker;
}

stageTest(
  "a distributed worker copies a file into a topic exactly once, and into a file without repeating committed lines, while brokers are killed and it restarts",
  async (stage) => {
    const url = `http://127.0.0.1:${(await freePorts(1))[0]}`;
    const [source, sink] = [join(stage.folder, "source.txt"), join(stage.folder, "sink.txt")];
    for (const file of [source, sink]) writeFileSync(file, "");
    await stage.quire.topic("Lines").create({ partitions: 1 });
    const first = await startWorker(stage, url);
    const connectors = {
      Source: { file: source, topic: "Lines", "exactly.once.support": "required" },
      Sink: { file: sink, topics: "Lines" },
    };
    for (const [name, settings] of Object.entries(connectors)) {
      const body = JSON.stringify({ "connector.class": `FileStream${name}`, ...settings });
      const response = await fetch(`${url}/connectors/${name}/config`, {
        method: "PUT",
        headers: { "content-type": "application/json" },
        body,
      });
      assert.equal(response.status, 201, await response.text());
    }

    const written: string[] = [];
    const feed = (): void => {
      appendFileSync(source, `${written.length}\n`);
      written.push(String(written.length));
    };
    const sinkLines = (): string[] => readFileSync(sink, "utf8").match(/^.+(?=\n)/gm) ?? [];
    const copied = (): string[] => [...new Set(sinkLines())];
    const records = stage.follow("Lines");
    // Line N is record N. The sink may be ahead of this reader.
    const sinkPlaces = () =>
      sinkLines().flatMap((line) => records.slice(Number(line), Number(line) + 1).map(({ offset }) => [0, offset]));
    const progress = new GroupProgress(commitProgress(stage, "connect-Sink", "Lines"), () => [sinkPlaces()]);
    await stage.killEachBroker([progress], feed);
    await first.stop();
    // The second worker finds the connectors and their offsets in the cluster.
    const second = await startWorker(stage, url);
    await stage.untilProgress([progress], feed);
    await stage.until("the sink has all lines", () => copied().length >= written.length);
    await second.stop();
    assertSame(
      "records and lines of the source",
      (await stage.read("Lines")).map(({ value }) => value),
      written,
    );
    assertSame("lines of the sink and of the source", copied(), written);
    progress.assertNeverWentBack();
  },
);
