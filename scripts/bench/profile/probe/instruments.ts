import { Session } from "node:inspector";
import type { crc32 } from "../../../../src/base/algorithms/crc32.ts";
import { ByteCounter } from "./byte-counter.ts";
import { countBuffers } from "./count-buffers.ts";
import type { Instrument, Recordings } from "./probe-messages.ts";
import { readThreadTimes, threadTimesBetween } from "./thread-times.ts";

const SAMPLE_INTERVAL_US = 1_000;
const HEAP_SAMPLE_BYTES = 16 * 1024;

/** Set while the bytes are recorded. */
let checksumCounter: ByteCounter | undefined;

export function countingChecksum(original: typeof crc32): typeof crc32 {
  return (data, before) => {
    checksumCounter?.add(data.length);
    return original(data, before);
  };
}

type Stop<Recording> = () => Recording;

/** Returns the result of a request to the inspector, which answers at once in its own thread. */
function ask<Result>(session: Session, method: string, parameters: object = {}): Result {
  let answer: { readonly error: Error | null; readonly result: unknown } | undefined;
  session.post(method, parameters, (error, result) => {
    answer = { error, result };
  });
  if (answer?.error !== null) throw answer?.error ?? new Error(`the inspector has not answered ${method}`);
  return answer.result as Result;
}

function openSession(): Session {
  const session = new Session();
  session.connect();
  return session;
}

function startTime(): Stop<Recordings["time"]> {
  const session = openSession();
  ask(session, "Profiler.enable");
  ask(session, "Profiler.setSamplingInterval", { interval: SAMPLE_INTERVAL_US });
  ask(session, "Profiler.start");
  const [threadsBefore, cpuBefore] = [readThreadTimes(), process.cpuUsage()];
  return () => {
    const threads = threadTimesBetween(threadsBefore, readThreadTimes());
    const { user, system } = process.cpuUsage(cpuBefore);
    const { profile } = ask<Pick<Recordings["time"], "profile">>(session, "Profiler.stop");
    session.disconnect();
    return {
      profile: { nodes: profile.nodes },
      intervalSeconds: SAMPLE_INTERVAL_US / 1e6,
      cpuSeconds: (user + system) / 1e6,
      threads,
    };
  };
}

function startHeap(): Stop<Recordings["heap"]> {
  const session = openSession();
  const collected = { includeObjectsCollectedByMajorGC: true, includeObjectsCollectedByMinorGC: true };
  ask(session, "HeapProfiler.startSampling", { samplingInterval: HEAP_SAMPLE_BYTES, ...collected });
  return () => {
    const { profile } = ask<{ profile: Recordings["heap"] }>(session, "HeapProfiler.stopSampling");
    session.disconnect();
    return { head: profile.head };
  };
}

function startBytes(): Stop<Recordings["bytes"]> {
  const [buffers, copies, checksums] = [new ByteCounter(), new ByteCounter(), new ByteCounter()];
  const stopCounting = countBuffers({ buffers, copies });
  checksumCounter = checksums;
  return () => {
    stopCounting();
    checksumCounter = undefined;
    return { buffers: buffers.samples, copies: copies.samples, checksums: checksums.samples };
  };
}

/** The functions that start the instruments. */
export const instruments: { readonly [Name in Instrument]: () => Stop<Recordings[Name]> } = {
  time: startTime,
  heap: startHeap,
  bytes: startBytes,
};
