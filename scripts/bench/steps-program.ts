/**
 * Adds counts to the probe of a server (`node --import`): log entries, messages to other brokers and allocated bytes.
 * It runs in other builds too, so it wraps their code instead of reading counters. A count that a program does not
 * allow is left out.
 */
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { existsSync, readFileSync } from "node:fs";
import type { Http2Stream } from "node:http2";
import { Session } from "node:inspector/promises";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { GCProfiler, getHeapStatistics } from "node:v8";
import { isMainThread } from "node:worker_threads";
import type { Log } from "../../src/core/storage/log.js";
import { PROBE_CHANNELS, type ProbeSteps, type ProbeWrite } from "../../src/tools/bench/probes/probe-messages.js";
import { messageCounter } from "./message-counter.js";

/** Returns a function that adds to a count of the phase. */
function counter(name: keyof ProbeSteps): (more: number) => void {
  let count = 0;
  subscribe(PROBE_CHANNELS.startPhase, () => {
    count = 0;
  });
  subscribe(PROBE_CHANNELS.figures, (figures) => Object.assign(figures as ProbeSteps, { [name]: count }));
  return (more) => {
    count += more;
  };
}

/**
 * Returns a variable of a module. If it is not exported, the inspector finds it in the scopes of an exported function.
 */
async function variableOf(module: URL, name: string): Promise<unknown> {
  const values = await import(module.href);
  if (name in values) return values[name];
  const exported = Object.values(values).find((value) => typeof value === "function");
  const inspected = { exported, found: undefined };
  Object.assign(globalThis, { inspected });
  const session = new Session();
  session.connect();
  const { result } = await session.post("Runtime.evaluate", { expression: "inspected.exported" });
  const { internalProperties } = await session.post("Runtime.getProperties", {
    objectId: result.objectId ?? "",
    ownProperties: true,
  });
  await session.post("Runtime.callFunctionOn", {
    objectId: internalProperties?.find((each) => each.name === "[[Scopes]]")?.value?.objectId,
    functionDeclaration: `function () { inspected.found = Array.from(this, ({ object }) => object.${name}).find(Boolean); }`,
  });
  session.disconnect();
  return inspected.found;
}

async function countEntries(): Promise<void> {
  const folder = dirname(process.argv[1] ?? "");
  const chunks = Object.keys(createRequire(import.meta.url).cache).filter((file) => dirname(file) === folder);
  // Release 0.2.0 has a bundle instead of chunks.
  const file = [...chunks, join(folder, "../node/broker-bundle.js")].find(
    (each) => existsSync(each) && readFileSync(each).includes("SegmentedLog = class"),
  );
  if (file === undefined) return;
  const { prototype } = ((await variableOf(pathToFileURL(file), "SegmentedLog")) ?? {}) as { prototype?: Log };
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

/** A broker has loaded its code when it sends its first message. */
function onFirstWrite(): void {
  unsubscribe(PROBE_CHANNELS.write, onFirstWrite);
  void countEntries();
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
    let count = counters.get(stream);
    if (count === undefined) {
      count = !("respond" in stream) || stream.session?.socket?.localPort === peerPort ? messageCounter() : () => 0;
      counters.set(stream, count);
    }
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
  subscribe(PROBE_CHANNELS.write, onFirstWrite);
}
