import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

test("the chart's hook marks all brokers as leaving before it waits for one, so that none of them receives replicas", (context) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-hook-"));
  context.after(() => rmSync(folder, { recursive: true }));
  const status = JSON.stringify({
    brokers: [
      ...[3, 4, 5].map((nodeId) => ({ nodeId, address: `quire-${nodeId}.pods:9701` })),
      ...[3, 4].map((pod) => ({ nodeId: 1_000 + pod, address: `quire-${pod}.pods:9702` })),
    ],
  });
  writeFileSync(
    join(folder, "quire"),
    `#!/bin/sh\nif [ "$1" = cluster ]; then echo '${status}'; else echo "$*"; fi\n`,
    { mode: 0o755 },
  );
  const env = { PATH: folder, REPLICAS: "3", POD_DOMAIN: "pods", COMPLETE_WITHIN_SECONDS: "0" };
  const commands = execFileSync(process.execPath, ["deploy/helm/quire/files/before-change.mjs"], {
    env,
    encoding: "utf8",
  });
  assert.deepEqual(commands.trim().split("\n"), [
    "broker remove 1004 --yes --no-wait",
    "broker remove 5 --yes --no-wait",
    "broker remove 4 --yes --no-wait",
    "broker remove 1004 --yes",
    "broker remove 5 --yes",
    "broker remove 4 --yes",
  ]);
});
