import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { test } from "node:test";
import { Probes } from "../../../src/tools/bench/probes/probes.ts";
import { until } from "../../support/until.ts";

const PROGRAM = join(import.meta.dirname, "two-threads-program.ts");

test("a probe counts the syncs of the main thread, also in a process with a second thread", async (context) => {
  const probes = await Probes.listen();
  const child = spawn(process.execPath, [...probes.nodeArguments, PROGRAM], { stdio: ["ignore", "pipe", "inherit"] });
  context.after(() => {
    child.kill("SIGKILL");
    probes.close();
  });
  await once(child.stdout, "data");
  await until(async () => (await probes.figures()).size > 0);

  const figures = await probes.figures();

  assert.equal(figures.get(child.pid ?? 0)?.syncs, 1);
});
