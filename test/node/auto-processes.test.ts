import assert from "node:assert/strict";
import { mkdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { storeProcesses } from "../../src/node/auto-processes.ts";
import { resolve } from "../../src/node/settings.ts";
import { checkCores } from "../../src/tools/doctor/check-settings.ts";
import { configOn, newFolder, sizeOf } from "./config-on.ts";

test("the first start stores its number, which then holds on a smaller or larger machine", async (context) => {
  const dataFolder = newFolder(context);
  await storeProcesses(configOn(8, { dataFolder }));
  assert.deepEqual(
    [2, 32].map((cores) => configOn(cores, { dataFolder }).processes),
    [4, 4],
  );
  if (process.platform !== "win32") assert.equal(statSync(dataFolder).mode & 0o077, 0);
});

test("no broker with data is left out, also if the stored number is missing, damaged or too low", (context) => {
  const dataFolder = newFolder(context);
  mkdirSync(join(dataFolder, "broker-5001"), { recursive: true });
  writeFileSync(join(dataFolder, "broker-5001", "identity"), "");
  assert.equal(configOn(2, { dataFolder }).processes, 6);
  for (const text of ["", "many", "999", "2\n"]) {
    writeFileSync(join(dataFolder, "processes"), text);
    assert.equal(configOn(2, { dataFolder }).processes, 6, text);
  }
});

test("auto stays below the next port that is in use", (context) => {
  assert.equal(configOn(32, { dataFolder: newFolder(context), peerListen: "127.0.0.1:9704" }).processes, 3);
});

test("auto shares ports and quotas unless told otherwise, and a number does not", (context) => {
  const auto = configOn(8, { dataFolder: newFolder(context), shareQuotas: false });
  const { config: fixed } = resolve({ flags: { processes: "8" } });
  assert.deepEqual(
    [auto.sharePorts, auto.shareQuotas, fixed.sharePorts, fixed.shareQuotas],
    [true, false, false, false],
  );
  assert.throws(() => resolve({ flags: { processes: "0" } }), /is outside 1 to 64, and is not auto/);
});

test("the doctor reports cores that would carry twice as many brokers", (context) => {
  const listen = "10.0.0.1:9701";
  const { config } = resolve({ flags: { listen } });
  assert.deepEqual(checkCores(resolve({}).config, sizeOf(16)), []);
  assert.deepEqual(checkCores(config, sizeOf(3)), []);
  const [finding] = checkCores(config, sizeOf(16));
  assert.match(
    `${finding?.summary}. ${finding?.remedy}`,
    /enough for 8 brokers, but processes is 1. Set processes to auto/,
  );
  const stored = configOn(8, { listen, dataFolder: newFolder(context) });
  assert.deepEqual(checkCores(stored, sizeOf(12)), []);
  assert.match(checkCores(stored, sizeOf(16))[0]?.remedy ?? "", /^Delete .*processes, so that auto chooses again/);
});
