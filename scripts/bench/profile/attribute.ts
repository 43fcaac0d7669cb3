/** Turns the recordings of a process into amounts by stage and site. */
import type { HeapProfiler } from "node:inspector";
import type { CodePosition, Recordings, Sample, ThreadKind } from "./probe/probe-messages.ts";
import type { Frame, SourceFiles } from "./source-files.ts";
import { siteOf, stageOf } from "./stages.ts";

/** Seconds or bytes. Time outside the event loop has no site. */
export interface Cost {
  readonly stage: string;
  readonly site: string | undefined;
  readonly amount: number;
}

const OTHER_THREADS: Readonly<Record<Exclude<ThreadKind, "event loop">, readonly [user: string, kernel: string]>> = {
  pool: ["thread pool", "thread pool, in the kernel"],
  V8: ["V8's threads", "V8's threads"],
  profiler: ["the profiler's thread", "the profiler's thread"],
};
const REST = "other threads and kernel";

/** The lines that follow the stages. */
export const THREAD_LINES: readonly string[] = [...new Set(Object.values(OTHER_THREADS).flat()), REST];

export const sum = (amounts: readonly { readonly amount: number }[]): number =>
  amounts.reduce((total, { amount }) => total + amount, 0);

export function costsOf(samples: readonly Sample[], sources: SourceFiles): Cost[] {
  return samples.map(({ stack, amount }) => {
    const frames: Frame[] = stack.map((position) => sources.frameOf(position));
    return { stage: stageOf(frames), site: siteOf(frames), amount };
  });
}

/**
 * Returns seconds that add up to the processor time of the process. The samples only divide the time of the event loop:
 * the profiler samples by the wall clock, so on a busy machine their number and distances say little about processor
 * time.
 */
export function timeCosts(
  { profile, intervalSeconds, cpuSeconds, threads }: Recordings["time"],
  sources: SourceFiles,
): Cost[] {
  const samples = cpuSamples(profile).filter(({ stack }) => stack[0]?.functionName !== "(idle)");
  const hits = sum(samples);
  const loop = threads.find(({ kind }) => kind === "event loop");
  const loopSeconds =
    loop === undefined ? Math.min(cpuSeconds, hits * intervalSeconds) : loop.userSeconds + loop.kernelSeconds;
  const costs = costsOf(samples, sources).map(
    (cost): Cost => ({ ...cost, amount: (cost.amount / hits) * loopSeconds }),
  );
  for (const { kind, userSeconds, kernelSeconds } of threads) {
    if (kind === "event loop") continue;
    const [user, kernel] = OTHER_THREADS[kind];
    costs.push(
      { stage: user, site: undefined, amount: userSeconds },
      { stage: kernel, site: undefined, amount: kernelSeconds },
    );
  }
  // With `/proc`, only threads that have ended and the rounding to ticks are left.
  return [...costs, { stage: REST, site: undefined, amount: cpuSeconds - sum(costs) }];
}

function cpuSamples({ nodes }: Recordings["time"]["profile"]): Sample[] {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const below = (id: number, callers: readonly CodePosition[]): Sample[] => {
    const node = byId.get(id);
    if (node === undefined) return [];
    const stack = [node.callFrame, ...callers];
    return [
      ...(node.hitCount ? [{ stack, amount: node.hitCount }] : []),
      ...(node.children ?? []).flatMap((child) => below(child, stack)),
    ];
  };
  return (nodes[0]?.children ?? []).flatMap((id) => below(id, []));
}

export function heapSamples(
  { callFrame, selfSize, children }: HeapProfiler.SamplingHeapProfileNode,
  callers: readonly CodePosition[] = [],
): Sample[] {
  const stack = [callFrame, ...callers];
  return [
    ...(selfSize > 0 ? [{ stack, amount: selfSize }] : []),
    ...children.flatMap((child) => heapSamples(child, stack)),
  ];
}
