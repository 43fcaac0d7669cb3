import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Instrument, Recorded } from "./probe/probe-messages.js";
import { ProbeServer } from "./probe-server.js";
import type { Recording } from "./report.js";

/** Counts of bytes vary less than times, so their instruments run for this share of the time. */
const COUNTING_SHARE = 0.25;
/** The end of the row's messages is shown if it fails. */
const MESSAGES_LENGTH_MAX = 4_000;

/**
 * Runs a row until its measured phase is recorded, and removes its processes and data.
 *
 * @param command the arguments of Node
 * @param seconds for how long the time is measured
 */
export async function recordRow(command: readonly string[], seconds: number, signal: AbortSignal): Promise<Recording> {
  const folder = mkdtempSync(join(tmpdir(), "quire-profile-"));
  try {
    await using probes = new ProbeServer();
    const env = { ...process.env, TMPDIR: folder, TEMP: folder, NODE_OPTIONS: `${process.env["NODE_OPTIONS"] ?? ""} ${await probes.listen()}` };
    const row = spawn(process.execPath, command, { env, stdio: ["ignore", "ignore", "pipe"] });
    let messages = "";
    row.stderr.on("data", (text) => {
      messages = `${messages}${text}`.slice(-MESSAGES_LENGTH_MAX);
    });
    const failure = async (): Promise<never> => {
      const [code, killedBy] = await once(row, "exit", { signal });
      throw new Error(`the row has ended with ${killedBy ?? `exit code ${code}`} before the profile was complete\n${messages}`);
    };
    return await Promise.race([recordPhase(probes, seconds), failure()]);
  } finally {
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  }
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
