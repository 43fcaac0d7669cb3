import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { NEWEST_FEATURE_LEVEL } from "../../src/base/feature-level.ts";
import type { ProtocolSettings } from "../../src/base/settings/protocol-settings.ts";
import { holdProcess } from "../../src/base/system-ports.ts";
import { startBroker } from "../../src/node/broker.ts";
import type { Host, Protocol } from "../../src/protocols/protocol.ts";
import { resolveSettings } from "../../src/server/config/resolve.ts";
import { settingTable } from "../../src/server/config/settings.ts";
import { until } from "../support/until.ts";

const pigeonSettings: ProtocolSettings = {
  ...{
    name: "pigeon",
    title: "Pigeon",
    usualPort: 7070,
    featureLevel: NEWEST_FEATURE_LEVEL,
    clientsFindLeaders: false,
  },
  connectWith: ([first]) => `pigeon://${first}`,
  settings: {},
};

/** Starts a broker whose only protocol is an invented one, which records the calls that it gets. */
async function startPigeonBroker(t: TestContext, listen: string) {
  const calls: string[] = [];
  const note = (call: string) => async () => void calls.push(call);
  let started: Host | undefined;
  const pigeon: Protocol = {
    name: "pigeon",
    start(host) {
      started = host;
      return {
        listen: async ({ port }) => ({ start: note(`listen for ${port.title}`), stop: note("stop listener") }),
        startJob() {
          calls.push("start job");
          return { stop: note("stop job") };
        },
        report: async () => ({ pigeons: 3 }),
        *problems({ now }) {
          for (const { report = {} } of now.brokers) {
            if ("pigeons" in report)
              yield { kind: "QUEUE_FULL", summary: `${report.pigeons} pigeons wait`, remedy: "Feed them", sinceMs: 0 };
          }
        },
        stop: note("stop"),
      };
    },
  };
  const folder = mkdtempSync(join(tmpdir(), "quire-protocols-"));
  const flags = {
    "data-folder": folder,
    "disk-reserve-bytes": 0,
    listen: "127.0.0.1:0",
    "peer-listen": "127.0.0.1:0",
    "pigeon-listen": listen,
  };
  const release = holdProcess();
  const starting = startBroker(resolveSettings(settingTable([pigeonSettings]), { flags }).config, {
    protocols: [pigeon],
  });
  t.after(async () => {
    await starting.then((broker) => broker.stop()).finally(release);
    rmSync(folder, { recursive: true });
  });
  return { broker: await starting, host: started ?? assert.fail("the protocol has started"), calls };
}

test("a broker starts a protocol's listener before its job, and stops the protocol after both", async (t) => {
  const { broker, calls } = await startPigeonBroker(t, "127.0.0.1:0");
  await broker.stop();
  assert.deepEqual(calls, ["listen for Pigeon", "start job", "stop job", "stop listener", "stop"]);
});

test("a protocol whose listener is off still runs, and its report and problems are part of the statistics", async (t) => {
  const { host, calls } = await startPigeonBroker(t, "off");
  const hasProblem = async () =>
    (await host.statistics.cluster.cluster()).problems.some(({ summary }) => summary === "3 pigeons wait");
  await until(hasProblem, "the protocol finds its problem in its report");
  assert.deepEqual(calls, ["start job"]);
});
