/**
 * Adds counts to the probe of a server (`node --import`): log entries, messages to other brokers and allocated bytes.
 * It runs in other builds too, so it wraps their code instead of reading counters. A count that a program does not
 * allow is left out.
 */
import { subscribe } from "node:diagnostics_channel";
import type { Http2Stream } from "node:http2";
import { GCProfiler, getHeapStatistics } from "node:v8";
import { isMainThread } from "node:worker_threads";
import type { Log } from "../../src/core/storage/log.ts";
import { PROBE_CHANNELS, type ProbeSteps, type ProbeWrite } from "../../src/tools/bench/probes/probe-messages.ts";
import { brokerPrototype, counter, whenLoaded } from "./extend-probe.ts";
import { messageCounter } from "./message-counter.ts";

async function countEntries(): Promise<void> {
  const prototype = await brokerPrototype<Log>("SegmentedLog");
  if (prototype === undefined) return;
  const { append } = prototype;
  let add: ((more: number) => void) | undefined;
  prototype.append = function (...args) {
    // A broker that runs another copy of the class has no count, instead of 0.
    add ??= counter("entries");
    add(args[0].length);
    return append.apply(this, args);
  };
}

/** A stream leads to another broker if this broker has opened it, or if it has arrived at the peer port. */
function countPeerMessages(): void {
  const flagAt = process.argv.indexOf("--peer-listen");
  if (flagAt < 0) return;
  const peerPort = Number(process.argv[flagAt + 1]?.split(":").at(-1));
  const add = counter("peerMessages");
  const counters = new WeakMap<Http2Stream, (chunk: Uint8Array) => number>();
  subscribe(PROBE_CHANNELS.write, (write) => {
    const { stream, chunk } = write as ProbeWrite;
    const count = counters.getOrInsertComputed(stream, () =>
      !("respond" in stream) || stream.session?.socket?.localPort === peerPort ? messageCounter() : () => 0,
    );
    add(count(chunk));
  });
}

/**
 * The allocated bytes are the growth of the heap plus what the collections have freed. The contents of buffers are
 * outside the heap.
 */
function countAllocations(): void {
  const profiler = new GCProfiler();
  let usedBytes = 0;
  subscribe(PROBE_CHANNELS.startPhase, () => {
    profiler.stop();
    profiler.start();
    usedBytes = getHeapStatistics().used_heap_size;
  });
  subscribe(PROBE_CHANNELS.figures, (figures) => {
    const grownBytes = getHeapStatistics().used_heap_size - usedBytes;
    const freed = profiler
      .stop()
      ?.statistics.map(
        ({ beforeGC, afterGC }) => beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize,
      );
    Object.assign(figures as ProbeSteps, { heapBytes: freed?.reduce((sum, bytes) => sum + bytes, grownBytes) });
  });
}

if (isMainThread) {
  countPeerMessages();
  countAllocations();
  whenLoaded(countEntries);
}
