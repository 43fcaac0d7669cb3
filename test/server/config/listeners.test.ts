import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { PROTOCOL_NAME } from "../../../src/base/cluster/listener-addresses.ts";
import { allListeners, listeners, settingNames } from "../../../src/node/settings.ts";

test("a new row is enough for the settings, their checks, the doctor, and the commands dev, init and cluster status", async () => {
  const claims = join(import.meta.dirname, "invented-listener/claims-program.ts");
  const { stdout } = await promisify(execFile)(process.execPath, ["--test-reporter=tap", claims], { env: {} }).catch(
    (failed) => assert.fail(failed.stdout + failed.stderr),
  );
  assert.match(stdout, /^# pass [1-9]/m);
});

test("the rule by which the Helm chart finds listeners gives the rows of the table, and each name can be a port's", () => {
  const found = settingNames.flatMap((setting) => /^(?!http\.)(\w+)\.listen$/.exec(setting)?.[1] ?? []);
  assert.deepEqual(
    found,
    listeners.map(({ name }) => name),
  );
  const further = settingNames.flatMap((setting) => /^\w+\.(?!management)(\w+)Listen$/.exec(setting)?.[1] ?? []);
  assert.deepEqual([...found, ...further].sort(), [...new Set(allListeners.map(({ name }) => name))].sort());
  for (const name of [...found, ...further])
    assert.ok(PROTOCOL_NAME.test(name) && !["clients", "brokers", "console"].includes(name), name);
});
