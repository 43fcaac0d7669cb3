import assert from "node:assert/strict";
import { join } from "node:path";
import { text } from "quiremq";
import { startJava } from "../support/outside-clients/start-java.ts";
import { assertSame } from "./pipeline.ts";
import { commitProgress, outputProgress } from "./progress.ts";
import { stageTest } from "./stage.ts";

const WORDS = ["one", "two", "three", "four", "five", "six", "seven"];

stageTest(
  "a program with exactly_once_v2 counts each word once while brokers are killed, and after it has lost its state",
  async (stage) => {
    await stage.createTopics("lines", "counts");
    const settings = [
      `bootstrap.servers=${stage.brokers}`,
      "replication.factor=3",
      "consumer.session.timeout.ms=6000",
      "consumer.heartbeat.interval.ms=500",
    ];
    const start = (state: string) =>
      startJava(stage, "streams", ["WordCount", ...settings, `state.dir=${join(stage.folder, state)}`]);
    const lines = stage.quire.topic("lines", { serializer: text });
    const sent: Promise<unknown>[] = [];
    const feed = (): void => void sent.push(lines.send(WORDS.join(" "), { key: String(sent.length) }));
    const progress = [commitProgress(stage, "WordCount", "lines"), outputProgress(stage, "counts")];

    const first = start("first-state");
    await stage.killEachBroker(progress, feed);
    await first.kill();
    const second = start("second-state");
    await stage.untilProgress(progress, feed);
    await Promise.all([...sent, lines.send(WORDS.join(" "))]);
    const total = sent.length + 1;
    await stage.until("all words are counted", async () => (await stage.read("counts")).length >= total * WORDS.length);
    await second.stop();

    const stored = await stage.read("counts");
    const expected = Array.from({ length: total }, (_, at) => String(at + 1));
    for (const word of WORDS)
      assertSame(
        `actual and expected counts of ${word}`,
        stored.filter(({ key }) => key === word).map(({ value }) => value),
        expected,
      );
    const changelog = (await stage.quire.topics({ prefix: "WordCount-" })).find(({ name }) =>
      name.endsWith("-changelog"),
    );
    assert.equal(changelog?.settings.cleanup, "compact");
  },
);
