/**
 * A probe, which is loaded into a process before its program (`node --import`). It counts file syncs and gRPC messages,
 * measures the delay of the event loop, and creates CPU profiles. The probe wraps functions of Node, so that it works
 * in brokers and clients alike, and brokers need no counters for benchmarks. Syncs by native code, such as LevelDB, are
 * not counted.
 */
import { channel } from "node:diagnostics_channel";
import fs from "node:fs";
import http2 from "node:http2";
import inspector from "node:inspector";
import { syncBuiltinESMExports } from "node:module";
import { connect } from "node:net";
// biome-ignore lint/plugin: it measures this real process; nothing that could be simulated depends on it
import { monitorEventLoopDelay } from "node:perf_hooks";
import { createInterface } from "node:readline";
import { PassThrough, type Writable } from "node:stream";
import { isMainThread } from "node:worker_threads";
import { unreachable } from "../../../base/assert.ts";
import { PROBE_CHANNELS, type ProbeFigures, type ProbeHello, type ProbeRequest } from "./probe-messages.ts";

/**
 * The period of the timer that measures the delay of the event loop. It is long enough not to disturb a busy broker.
 */
const LOOP_RESOLUTION_MS = 20;
const NS_PER_MS = 1e6;

const counts = { syncs: 0, messages: 0, messageBytes: 0 };

function countSyncs(): void {
  for (const name of ["fsync", "fdatasync"] as const) {
    const original = fs[name];
    const counting = (descriptor: number, done: fs.NoParamCallback): void => {
      counts.syncs += 1;
      original(descriptor, done);
    };
    Object.assign(fs, { [name]: counting });
  }
}

/** Counts the writes that include a sync (`core/storage/disk/file-syncer.ts`). */
function countSyncedWrites(): void {
  const { open, writev } = fs;
  const isSyncing = new Map<unknown, boolean>();
  Object.assign(fs, {
    open(path: fs.PathLike, ...args: unknown[]): void {
      const done = args.pop() as (error: Error | null, descriptor: number) => void;
      const opened: typeof done = (error, descriptor) => {
        isSyncing.set(descriptor, (Number(args[0]) & fs.constants.O_DSYNC) !== 0);
        done(error, descriptor);
      };
      Reflect.apply(open, fs, [path, ...args, opened]);
    },
    writev(...args: unknown[]): void {
      if (isSyncing.get(args[0]) === true) counts.syncs += 1;
      Reflect.apply(writev, fs, args);
    },
  });
}

/**
 * Counts gRPC messages by wrapping the `write` method of HTTP/2 streams. Only the last `write` of a message has a
 * callback. Node does not export the class of these streams, so this function gets the class from an instance.
 */
function countMessages(): void {
  const session = http2.connect("http://127.0.0.1", { createConnection: () => new PassThrough() });
  session.on("error", () => {});
  const stream = session.request({ ":path": "/" });
  stream.on("error", () => {});
  const http2Stream = Object.getPrototypeOf(Object.getPrototypeOf(stream)) as Writable;
  const original = http2Stream.write as (...args: unknown[]) => boolean;
  const writes = channel(PROBE_CHANNELS.write);
  Object.assign(http2Stream, {
    write(this: Writable, ...args: unknown[]): boolean {
      const [chunk, done] = args;
      if (chunk instanceof Uint8Array) {
        if (done !== undefined) counts.messages += 1;
        counts.messageBytes += chunk.length;
        if (writes.hasSubscribers) writes.publish({ stream: this, chunk });
      }
      return original.apply(this, args);
    },
  });
  session.destroy();
}

countSyncs();
countSyncedWrites();
syncBuiltinESMExports();
countMessages();
const loopDelay = monitorEventLoopDelay({ resolution: LOOP_RESOLUTION_MS });
loopDelay.enable();

let countsAtStart = { ...counts };
let cpuAtStart: NodeJS.CpuUsage | undefined;

function startPhase(): void {
  countsAtStart = { ...counts };
  cpuAtStart = process.cpuUsage();
  loopDelay.enable();
  loopDelay.reset();
  channel(PROBE_CHANNELS.startPhase).publish({});
}

function figures(): ProbeFigures {
  const { user, system } = process.cpuUsage(cpuAtStart);
  // The histogram contains the time between two timer events, which includes the timer's period.
  const delayMs = (ns: number): number => Math.max(0, ns / NS_PER_MS - LOOP_RESOLUTION_MS);
  const all = {
    cpuSeconds: (user + system) / 1e6,
    syncs: counts.syncs - countsAtStart.syncs,
    messages: counts.messages - countsAtStart.messages,
    messageBytes: counts.messageBytes - countsAtStart.messageBytes,
    loopDelayMsP99: delayMs(loopDelay.percentile(99)),
    loopDelayMsMax: delayMs(loopDelay.max),
    residentBytes: process.memoryUsage.rss(),
    peakBytes: process.resourceUsage().maxRSS * 1024,
  };
  channel(PROBE_CHANNELS.figures).publish(all);
  return all;
}

let profiler: inspector.Session | undefined;

function startProfile(): void {
  profiler = new inspector.Session();
  profiler.connect();
  profiler.post("Profiler.enable");
  profiler.post("Profiler.start");
}

function saveProfile(file: string): void {
  profiler?.post("Profiler.stop", (error, result) => {
    if (error === null) fs.writeFileSync(file, JSON.stringify(result.profile));
  });
  profiler?.disconnect();
  profiler = undefined;
}

function answer(request: ProbeRequest): object {
  switch (request.ask) {
    case "startPhase":
      startPhase();
      return {};
    case "figures":
      return figures();
    case "rest":
      loopDelay.disable();
      return {};
    case "startProfile":
      startProfile();
      return {};
    case "saveProfile":
      saveProfile(request.file);
      return {};
    default:
      return unreachable(request);
  }
}

function serve(): void {
  const socket = connect(Number(new URL(import.meta.url).searchParams.get("port")), "127.0.0.1");
  socket.unref();
  socket.setNoDelay(true);
  // The process must continue if the benchmark ends first.
  socket.on("error", () => {});
  const hello: ProbeHello = { pid: process.pid };
  socket.write(`${JSON.stringify(hello)}\n`);
  const lines = createInterface({ input: socket });
  lines.on("error", () => {});
  lines.on("line", (line) => {
    socket.write(`${JSON.stringify(answer(JSON.parse(line) as ProbeRequest))}\n`);
  });
}

// A worker thread, such as that of the console, inherits `--import`. Its probe would have the same process id, and
// replace this one.
if (isMainThread) serve();
