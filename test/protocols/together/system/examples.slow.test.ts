/**
 * Runs each program of examples/ twice against one cluster. `npm run suite clients languages` runs the one that
 * needs Python and Go.
 */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import { promisify } from "node:util";
import { InProcessCluster } from "../../../support/in-process-cluster.ts";
import { WAIT_MS_MAX } from "../../../support/until.ts";

interface Story {
  /** The lines of the first run, which is number 0, or of the second. */
  readonly lines: (run: number) => readonly string[];
  /** Replaces what depends on time. */
  readonly normalize?: (lines: string[]) => string[];
}

const STORIES: Readonly<Record<string, Story>> = {
  "web-shop": {
    lines: () => [
      "checkout: ada@example.com orders a teapot",
      "payment:  40 euros paid",
      "mailer:   attempt 1 failed, the mail server is busy",
      "mailer:   attempt 2 failed, the mail server is busy",
      "mailer:   to ada@example.com: Your receipt for the teapot",
      "mailer:   to ada@example.com: How do you like the teapot?",
      "checkout: bob@example.com orders a piano",
      "payment:  9000 euros declined",
      "mailer:   to bob@example.com: Your card was declined",
    ],
  },
  "event-sourcing": {
    lines: (run) => [
      `accounts in the history: ${run}`,
      "deposited 100 euros, the view shows 100",
      "withdrawn 30 euros, the view shows 70",
      "refused: 500 euros exceed the balance",
      "deposited 5 euros, the view shows 75",
      "replayed: the balance before the last event was 70",
    ],
  },
  "sensor-windows": {
    normalize: (lines) => lines.map((line) => line.replace(/ \d\d:\d\d:/, ":")).sort(),
    lines: () => [
      "cellar: 2 readings, mean 12 °C, max 13 °C",
      "dashboard: the roof reached 24 °C in the first minute",
      "roof: 2 readings, mean 22 °C, max 24 °C",
      "roof: 2 readings, mean 26 °C, max 27 °C",
      "roof: 99 °C arrived too late",
    ],
  },
  "video-flow": {
    // A job may run twice on a busy machine.
    normalize: (lines) => [...new Set(lines)],
    lines: () => [
      "holiday: left out a size, because the source is too small",
      "holiday: published holiday-480.mp4 and holiday-1080.mp4",
    ],
  },
  "five-protocols": {
    lines: () =>
      ["Quire", "Kafka", "AMQP", "MQTT", "RocketMQ"].map(
        (reader) =>
          `${reader} reads: hi from MQTT, hello from Quire, ahoj from Kafka, salut from AMQP, 你好 from RocketMQ`,
      ),
  },
  "from-bullmq": {
    normalize: (lines) => lines.toSorted(),
    lines: () => [
      "event dead: not a video",
      "event failed: not a video",
      "event failed: the encoder crashed",
      "holiday.mov: encoded in attempt 1",
      "holiday.mov: skipped a duplicate",
      "news.mov: encoded in attempt 1",
      "premiere.mov: encoded in attempt 1",
      "shaky.mov: encoded in attempt 2",
      "waiting 0, delayed 0, dead 1",
    ],
  },
  "from-kafkajs": {
    // A transaction that is repeated on a busy machine leaves a gap in the offsets. kafkajs chooses partition 2 for
    // this key.
    normalize: (lines) => lines.map((line) => line.replace(/offset \d+/, "offset N")),
    lines: () => [
      "sent to partition 2 at offset N",
      "ada viewed / with firefox",
      "ada viewed /teapots",
      "ada viewed /checkout",
      "the lag of the group is 0",
      "read again: / /teapots /checkout",
    ],
  },
};

describe("the examples", { concurrency: 3 }, () => {
  let cluster: InProcessCluster;
  before(async () => {
    cluster = await InProcessCluster.start({ brokers: 1, kafka: true, amqp: true, mqtt: true, rocketmq: true });
  });
  after(() => cluster[Symbol.asyncDispose]());

  for (const [name, { lines, normalize = (printed: string[]) => printed }] of Object.entries(STORIES)) {
    test(`${name} prints its story and ends, twice`, async () => {
      const listeners = {
        KAFKA: cluster.kafkaAddresses[0],
        AMQP: cluster.amqpAddresses[0],
        MQTT: cluster.mqttAddresses[0],
        ROCKETMQ: cluster.rocketmqAddresses[0],
      };
      // kafkajs sets a negative timeout, about which Node warns.
      const NODE_OPTIONS = `${process.env["NODE_OPTIONS"] ?? ""} --disable-warning=TimeoutNegativeWarning`;
      const env = { ...process.env, ...listeners, NODE_OPTIONS, QUIRE_BROKERS: cluster.addresses.join(",") };
      for (const run of [0, 1]) {
        const { stdout, stderr } = await promisify(execFile)(process.execPath, [`examples/${name}.ts`], {
          env,
          timeout: WAIT_MS_MAX,
        });
        assert.deepEqual({ stderr, lines: normalize(stdout.trimEnd().split("\n")) }, { stderr: "", lines: lines(run) });
      }
    });
  }
});

test("every example has a story here and a row in the index", () => {
  const files = readdirSync("examples").filter((file) => file.endsWith(".ts"));
  const index = readFileSync("examples/README.md", "utf8");
  assert.deepEqual(
    files.filter((file) => !(file.replace(".ts", "") in STORIES && index.includes(`| [${file}](${file}) |`))),
    [],
  );
});
