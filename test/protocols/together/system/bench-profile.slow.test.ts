import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import type { Report, Table } from "../../../../scripts/bench/profile/report.ts";

const MAIN = join(import.meta.dirname, "../../../../scripts/bench/main.ts");

const stagesOf = (table: Table | undefined): string[] =>
  (table?.stages ?? []).filter(({ perByte = 0 }) => perByte > 0).map(({ stage }) => stage);

test("the profile of a scenario shows time by stage, allocations and copies for the brokers and for each client", async () => {
  // A low, steady rate. At full speed, the producer may wait for acknowledgements during a whole recording.
  const { stdout } = await promisify(execFile)(process.execPath, [
    MAIN,
    "latency",
    "--smoke",
    "--profile",
    "--seconds",
    "12",
    "--json",
  ]);
  const { processes } = JSON.parse(stdout) as Report;
  const [consumer, brokers, producer] = ["consumer 1", "mean of the brokers", "producer 1"].map((name) =>
    processes.find((each) => each.name === name),
  );

  for (const stage of ["receive", "append", "replicate", "send"])
    assert.ok(stagesOf(brokers?.time).includes(stage), `no time for ${stage}`);
  assert.ok(stagesOf(brokers?.checksums).includes("check"));
  for (const each of [consumer, brokers, producer]) {
    for (const table of [each?.time, each?.objects, each?.buffers, each?.copies])
      assert.ok(table !== undefined && table.sites.length > 0, each?.name);
  }
});
