/**
 * Adds a `Trace` to the probe of a broker (`node --import`). It reads a stack for each step, which makes the broker
 * several times slower.
 */
import { createHook } from "node:async_hooks";
import { subscribe } from "node:diagnostics_channel";
import { isMainThread } from "node:worker_threads";
import { PROBE_CHANNELS } from "../../src/tools/bench/probes/probe-messages.ts";

/** The steps of a phase, by their kind, and by their kind and origin. */
export interface Trace {
  readonly trace?: Readonly<Record<string, number>>;
}

/** By Node's types of asynchronous resources. */
const KINDS: Readonly<Record<string, string>> = {
  Timeout: "timers",
  Immediate: "immediates",
  TickObject: "ticks",
  FSREQCALLBACK: "thread-pool hops",
  FSREQPROMISE: "thread-pool hops",
  WRITEWRAP: "stream writes",
};
/** These functions only pass a step on. */
const WRAPPER =
  /^(Object\.(soon|after|every|counting|writev)|counting|(Node|Watched|Retrying)Files?\.|FileSyncer\.|writeFully)/;
const STACK_FRAMES = 16;

const counts = new Map<string, number>();
const count = (label: string): void => void counts.set(label, (counts.get(label) ?? 0) + 1);

/** Returns the innermost two named functions of the broker or its libraries. */
function origin(): string {
  const functions = (new Error().stack ?? "")
    .split("\n")
    .filter((line) => !line.includes("node:") && !line.includes(import.meta.url))
    .flatMap((line) => /^\s+at (\S+) (?:\[.*\] )?\(/.exec(line)?.[1] ?? []);
  const own = functions.filter((name) => !WRAPPER.test(name));
  return own.slice(0, 2).join(" < ") || "Node";
}

const hook = createHook({
  init(_id, type) {
    if (type === "PROMISE") return count("promises");
    const kind = KINDS[type];
    if (kind === undefined) return;
    count(kind);
    if (kind !== "ticks") count(`${kind} of ${origin()}`);
  },
});

const loopTurns = (): number => performance.nodeTiming.uvMetricsInfo.loopCount;

if (isMainThread) {
  let turnsBefore = 0;
  subscribe(PROBE_CHANNELS.startPhase, () => {
    Error.stackTraceLimit = STACK_FRAMES;
    counts.clear();
    turnsBefore = loopTurns();
    hook.enable();
  });
  subscribe(PROBE_CHANNELS.figures, (figures) => {
    hook.disable();
    const trace = { "turns of the event loop": loopTurns() - turnsBefore, ...Object.fromEntries(counts) };
    Object.assign(figures as object, { trace } satisfies Trace);
  });
}
