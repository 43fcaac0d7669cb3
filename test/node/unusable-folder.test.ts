import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../src/base/errors.ts";
import { startBroker } from "../../src/node/broker.ts";
import { resolve } from "../../src/node/settings.ts";
import { explainUnusable } from "../../src/node/unusable-folder.ts";

test("a data folder without access is reported as a wrong setting, with the remedy", async () => {
  const flags = { "data-folder": import.meta.filename, listen: "127.0.0.1:0", "peer-listen": "127.0.0.1:0" };
  await assert.rejects(startBroker(resolve({ flags }).config), {
    reason: "INVALID_SETTING",
    message: /^cannot use the data folder .*ENOTDIR.*\(dataFolder\)$/,
  });
  const locked = new Error("Database failed to open", {
    cause: new Error("IO error: /data/db/LOCK: Permission denied"),
  });
  assert.match(String(explainUnusable("/data", locked)), /LOCK: Permission denied; the user that runs the broker/);
  for (const other of [new QuireError("DISK_FULL", "no room"), new Error("a bug")])
    assert.equal(explainUnusable("/data", other), other);
});
