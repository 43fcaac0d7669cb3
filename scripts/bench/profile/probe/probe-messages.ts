/** The messages between the profiler and its probes: JSON objects, one per line. */
import type { HeapProfiler, Profiler } from "node:inspector";

/** A place in compiled code. `lineNumber` counts from 0, as in V8's profiles. */
export interface CodePosition {
  readonly functionName: string;
  readonly url: string;
  readonly lineNumber: number;
}

/** An amount, such as samples or bytes, and the calls that caused it, innermost first. */
export interface Sample<Frame = CodePosition> {
  readonly stack: readonly Frame[];
  readonly amount: number;
}

/** The batches that brokers have accepted from producers. `bytes` is the size of their bodies. */
export interface Traffic {
  readonly batches: number;
  readonly records: number;
  readonly bytes: number;
}

export type ThreadKind = "event loop" | "V8" | "profiler" | "pool";

export interface ThreadTime {
  readonly kind: ThreadKind;
  readonly userSeconds: number;
  readonly kernelSeconds: number;
}

/** What each instrument has recorded. Instruments run one after the other, because each would disturb the others. */
export interface Recordings {
  readonly time: {
    readonly profile: Pick<Profiler.Profile, "nodes">;
    readonly intervalSeconds: number;
    readonly cpuSeconds: number;
    /** Empty on systems without `/proc`. */
    readonly threads: readonly ThreadTime[];
  };
  readonly heap: Pick<HeapProfiler.SamplingHeapProfile, "head">;
  readonly bytes: Readonly<Record<"buffers" | "copies" | "checksums", readonly Sample[]>>;
}

export type Instrument = keyof Recordings;

export interface Recorded<Name extends Instrument> {
  readonly seconds: number;
  readonly traffic: Traffic;
  readonly recording: Recordings[Name];
}

export type ProbeRequest = { readonly ask: "start"; readonly instrument: Instrument } | { readonly ask: "stop" };

export type ProbeMessage =
  | { readonly kind: "hello"; readonly pid: number; readonly argv: readonly string[] }
  | { readonly kind: "answer"; readonly recorded?: Recorded<Instrument> }
  | {
      readonly kind: "phase began";
      readonly name: string;
      readonly processes: readonly (readonly [pid: number, name: string])[];
    }
  | { readonly kind: "phase ended" };
