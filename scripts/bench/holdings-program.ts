/** Adds `Holdings` to the probe of a broker (`node --import`). It wraps the broker's code, so it runs in any build. */
import { subscribe } from "node:diagnostics_channel";
import fs from "node:fs";
import { createRequire, syncBuiltinESMExports } from "node:module";
import { getHeapCodeStatistics } from "node:v8";
import { isMainThread } from "node:worker_threads";
import type { MetadataState } from "../../src/core/cluster/metadata/metadata-state.ts";
import { PROBE_CHANNELS } from "../../src/tools/bench/probes/probe-messages.ts";
import { brokerPrototype, counter, whenLoaded } from "./extend-probe.ts";
import type { Holdings } from "./holdings.ts";

type AnyFunction = (this: unknown, ...args: unknown[]) => unknown;

/** Calls `before` ahead of each call of a method. The method keeps its properties, such as its form for `promisify`. */
function observe(owner: object, name: string, before: AnyFunction): void {
  const original = Reflect.get(owner, name) as AnyFunction;
  const apply = (_: unknown, self: unknown, args: unknown[]): unknown => {
    before.apply(self, args);
    return original.apply(self, args);
  };
  Reflect.set(owner, name, new Proxy(original, { apply }));
}

function countTimers(): void {
  const add = counter("timers" satisfies keyof Holdings);
  observe(globalThis, "setTimeout", () => add(1));
  const original = setInterval;
  Object.assign(globalThis, {
    setInterval: (run: AnyFunction, periodMs: number, ...args: unknown[]) =>
      original(function (this: unknown) {
        add(1);
        run.apply(this, args);
      }, periodMs),
  });
}

function countFileOpenings(): void {
  const add = counter("fileOpenings" satisfies keyof Holdings);
  observe(fs, "open", () => add(1));
  for (const name of ["open", "readFile", "writeFile"]) observe(fs.promises, name, () => add(1));
  syncBuiltinESMExports();
}

/** LevelDB syncs in a child process, or up to release 0.4.0 in native code. The probe sees neither. */
function countDatabaseSyncs(): void {
  const add = counter("databaseSyncs" satisfies keyof Holdings);
  const { Level } = createRequire(process.argv[1] ?? "")("level") as typeof import("level");
  observe(Level.prototype, "batch", (_, options) => add((options as { sync?: boolean } | undefined)?.sync ? 1 : 0));
  subscribe("child_process", (message) => {
    const { process: started } = message as { process: object };
    // A child gets its method `send` when it is spawned, just after this message.
    queueMicrotask(() => {
      if ("send" in started)
        observe(started, "send", (call) => add((call as { name?: string }).name === "batch" ? 1 : 0));
    });
  });
}

let metadata: MetadataState | undefined;

async function findMetadata(): Promise<void> {
  const prototype = await brokerPrototype<MetadataState>("MetadataState");
  if (prototype === undefined) return;
  observe(prototype, "apply", function () {
    metadata = this as MetadataState;
  });
}

function addHoldings(figures: unknown): void {
  // The buffers that a collection frees are subtracted only by the next one.
  gc?.();
  gc?.();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  const code = getHeapCodeStatistics();
  Object.assign(figures as object, {
    liveHeapBytes: heapUsed,
    codeBytes: code.code_and_metadata_size + code.bytecode_and_metadata_size,
    liveBufferBytes: arrayBuffers,
    openFiles: fs.readdirSync("/dev/fd").length,
    ...(metadata && { metadataBytes: metadata.snapshot().length }),
  } satisfies Partial<Holdings>);
}

if (isMainThread) {
  countTimers();
  countFileOpenings();
  countDatabaseSyncs();
  whenLoaded(findMetadata);
  subscribe(PROBE_CHANNELS.figures, addHoldings);
}
