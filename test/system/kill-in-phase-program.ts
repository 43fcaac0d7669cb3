/**
 * Preloaded into `quire bench`: kills broker 3 at the end of a measured phase. A kill from outside would race with the
 * end of the benchmark.
 */
import assert from "node:assert/strict";
import { subscribe } from "node:diagnostics_channel";
import { type AnnouncedPhase, PHASE_CHANNEL } from "../../src/tools/bench/probes/announce-phase.ts";
import { until } from "../support/until.ts";

function isGone(pid: number): boolean {
  try {
    return !process.kill(pid, 0);
  } catch {
    return true;
  }
}

subscribe(PHASE_CHANNEL, (message) => {
  const phase = message as AnnouncedPhase;
  const { run, processes } = phase;
  const [pid] = [...processes].find(([, name]) => name === "broker 3") ?? assert.fail("the benchmark has no broker 3");
  phase.run = async () => {
    await run();
    process.kill(pid, "SIGKILL");
    await until(() => isGone(pid), "the benchmark has noticed the end of broker 3");
  };
});
