/**
 * The probe, which NODE_OPTIONS loads into every process of a side. It records nothing but the traffic until it is
 * asked to.
 */
import { subscribe } from "node:diagnostics_channel";
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { isMainThread } from "node:worker_threads";
import type { checkBatch } from "../../../../src/core/broker/write/check-batch.ts";
import { type AnnouncedPhase, PHASE_CHANNEL } from "../../../../src/tools/bench/probes/announce-phase.ts";
import { countingChecksum, instruments } from "./instruments.ts";
import type { Instrument, ProbeMessage, ProbeRequest, Recorded } from "./probe-messages.ts";
import { type Wrappers, wrapFunctions } from "./wrap-functions.ts";

/** Phases that only prepare the measured one, or are compared with it. */
const SKIPPED_PHASES = ["filling", "before", "down", "without the topic", "after"];
/** The phase of a steady load, which can be repeated for as long as the profile takes. */
const STEADY_PHASE = "measured";

let traffic = { batches: 0, records: 0, bytes: 0 };

const wrappers: Wrappers = {
  crc32: countingChecksum,
  checkBatch(original: typeof checkBatch): typeof checkBatch {
    return (...args) => {
      const [batch] = args;
      traffic.batches += 1;
      traffic.records += batch.recordCount;
      traffic.bytes += batch.body.length;
      return original(...args);
    };
  },
};

let stop: (() => Recorded<Instrument>) | undefined;

function answer(request: ProbeRequest): ProbeMessage {
  const recorded = stop?.();
  stop = undefined;
  if (request.ask === "start") {
    const stopInstrument = instruments[request.instrument]();
    const startMs = performance.now();
    traffic = { batches: 0, records: 0, bytes: 0 };
    stop = () => ({ seconds: (performance.now() - startMs) / 1e3, traffic, recording: stopInstrument() });
  }
  return { kind: "answer", ...(recorded && { recorded }) };
}

/** The scenario never leaves the profiled phase, because it would stop the processes before they have answered. */
function holdPhase(phase: AnnouncedPhase, send: (message: ProbeMessage) => void): void {
  const { name, processes, run } = phase;
  if (SKIPPED_PHASES.includes(name)) return;
  phase.run = async () => {
    send({ kind: "phase began", name, processes: [...processes] });
    do await run();
    while (name === STEADY_PHASE);
    send({ kind: "phase ended" });
    return await new Promise(() => {});
  };
}

function serve(port: number): void {
  const socket = connect(port, "127.0.0.1");
  const send = (message: ProbeMessage): void => void socket.write(`${JSON.stringify(message)}\n`);
  socket.unref();
  socket.setNoDelay(true);
  // The data of the scenario is not used again, so its processes need no clean stop. They end with the profile, however
  // that ends.
  const end = (): void => void process.kill(process.pid, "SIGKILL");
  const lines = createInterface({ input: socket }).on("error", end).on("close", end);
  lines.on("line", (line) => send(answer(JSON.parse(line) as ProbeRequest)));
  send({ kind: "hello", pid: process.pid, argv: process.argv.slice(1) });
  subscribe(PHASE_CHANNEL, (phase) => holdPhase(phase as AnnouncedPhase, send));
}

if (isMainThread) {
  wrapFunctions(wrappers);
  serve(Number(new URL(import.meta.url).searchParams.get("port")));
}
