import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

test("a pod with an IPv6 address listens on IPv6, and any other keeps the addresses of the settings", (context) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-start-"));
  context.after(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "quire"), '#!/bin/sh\necho "$QUIRE_LISTEN $QUIRE_PEER_LISTEN $QUIRE_HTTP_LISTEN"\n', {
    mode: 0o755,
  });
  const addressesAt = (podIp: string): string =>
    execFileSync("/bin/sh", ["deploy/helm/quire/files/start-broker.sh"], {
      env: { PATH: folder, QUIRE_NODE_ID: "1", FOUNDERS: "3", FOUNDER_PEERS: "", FIRST_POD_IP: podIp },
      encoding: "utf8",
    }).trim();
  assert.deepEqual([addressesAt("fd00::7"), addressesAt("10.0.0.7")], ["[::]:9701 [::]:9801 [::]:9601", ""]);
});

test("a pod that may share its node names it, unless the operator has named the machine", (context) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-start-"));
  context.after(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "quire"), '#!/bin/sh\necho "$QUIRE_MACHINE"\n', { mode: 0o755 });
  const machineWith = (more: Record<string, string>): string =>
    execFileSync("/bin/sh", ["deploy/helm/quire/files/start-broker.sh"], {
      env: { PATH: folder, QUIRE_NODE_ID: "2", FOUNDERS: "3", FOUNDER_PEERS: "", FIRST_POD_IP: "10.0.0.7", ...more },
      encoding: "utf8",
    }).trim();
  assert.equal(machineWith({}), "");
  assert.equal(machineWith({ SHARED_NODE: "a" }), "pod-2@node:a");
  assert.equal(machineWith({ SHARED_NODE: "a", QUIRE_MACHINE: "own" }), "own");
});
