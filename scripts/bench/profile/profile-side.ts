import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { Side, type SidePlan } from "../side.ts";
import type { Instrument, Recorded } from "./probe/probe-messages.ts";
import { ProbeServer } from "./probe-server.ts";
import { createReport, type Recording, type Report } from "./report.ts";
import { SourceFiles } from "./source-files.ts";

const SECONDS = 8;
/** Counts of bytes vary less than times, so their instruments run for this share of the time. */
const COUNTING_SHARE = 0.25;
const SITES_MAX = 15;

/** Runs a side until its measured phase is recorded. @throws Error if its turn ends first */
export async function profileSide(plan: SidePlan, part: string | undefined, signal: AbortSignal): Promise<Report> {
  await using probes = new ProbeServer();
  await using side = new Side(plan, { NODE_OPTIONS: `${process.env["NODE_OPTIONS"] ?? ""} ${await probes.listen()}` });
  const runTurn = async (): Promise<never> => {
    await side.start();
    await side.turn(part);
    throw new Error("the scenario has no measured phase to profile");
  };
  const interrupted = once(signal, "abort").then(() => Promise.reject(signal.reason));
  const recording = await Promise.race([
    recordPhase(probes, plan.setup.turnSeconds ?? SECONDS),
    runTurn(),
    interrupted,
  ]);
  return createReport(recording, { sources: new SourceFiles(), sitesMax: SITES_MAX });
}

async function recordPhase(probes: ProbeServer, seconds: number): Promise<Recording> {
  let hasEnded = false;
  const ended = once(probes, "phase ended").then(() => {
    hasEnded = true;
  });
  await once(probes, "phase began");
  const endedBefore = probes.endedBrokers;
  const record = <Name extends Instrument>(instrument: Name, share: number): Promise<Map<string, Recorded<Name>>> =>
    probes.record(instrument, () => Promise.race([ended, sleep(seconds * share * 1e3, undefined, { ref: false })]));
  return {
    time: await record("time", 1),
    heap: hasEnded ? new Map() : await record("heap", COUNTING_SHARE),
    // This comes last, because V8 discards optimized code when the functions of buffers are replaced.
    bytes: hasEnded ? new Map() : await record("bytes", COUNTING_SHARE),
    lacksTraffic: probes.endedBrokers > endedBefore,
  };
}
