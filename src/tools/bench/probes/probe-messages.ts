import type { Http2Stream } from "node:http2";

/**
 * The diagnostics channels on which `npm run bench` extends a probe. `write` has a `ProbeWrite`, and subscribers of
 * `figures` add `ProbeSteps` to its message.
 */
export const PROBE_CHANNELS = {
  startPhase: "quire:probe:start-phase",
  write: "quire:probe:write",
  figures: "quire:probe:figures",
} as const;

export interface ProbeWrite {
  readonly stream: Http2Stream;
  readonly chunk: Uint8Array;
}

/** Appended log entries, gRPC messages to other brokers, and bytes allocated on V8's heap. */
export type ProbeSteps = Readonly<Partial<Record<"entries" | "peerMessages" | "heapBytes", number>>>;

/**
 * A request from a benchmark to the probe in a process. Requests and answers are JSON objects, one per line. Answers
 * arrive in the order of the requests.
 */
export type ProbeRequest =
  /** Resets the counts and times of `ProbeFigures` to 0. */
  | { readonly ask: "startPhase" }
  | { readonly ask: "figures" }
  /** Stops the probe's own timer until the next phase, because it would wake a broker at rest. */
  | { readonly ask: "rest" }
  | { readonly ask: "startProfile" }
  /** Ends the CPU profile, and writes it to `file` in Chrome's format. */
  | { readonly ask: "saveProfile"; readonly file: string };

/** The first line that a probe sends. */
export interface ProbeHello {
  readonly pid: number;
}

/** Counts and times since the start of the phase, and the memory use. */
export interface ProbeFigures extends ProbeSteps {
  /** User and system time of all threads. */
  readonly cpuSeconds: number;
  /** The number of calls to `fs.fsync` and `fs.fdatasync`, and of writes that include a sync. */
  readonly syncs: number;
  /** The number of gRPC messages that were sent. `messageBytes` is their total size. */
  readonly messages: number;
  readonly messageBytes: number;
  /** The 99th percentile of the delay of timers in the event loop. */
  readonly loopDelayMsP99: number;
  readonly loopDelayMsMax: number;
  readonly residentBytes: number;
  /** The highest resident memory since the start of the process. */
  readonly peakBytes: number;
}
