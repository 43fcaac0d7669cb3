/**
 * Runs `quire bench`, and checks what all its results have in common. Most runs have a rate, because a run without one
 * takes all the CPU that there is.
 */
import assert from "node:assert/strict";
import { mkdtempDisposableSync, readdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ReusedQuire } from "../support/reused-quire.ts";
import type { QuireResult } from "../support/run-quire.ts";

interface Quantiles {
  readonly samples: number;
  readonly p50: number;
  readonly p99: number;
  readonly p999: number;
  readonly max: number;
}

interface Phase {
  readonly name: string;
  readonly seconds: number;
  readonly acknowledged: { readonly recordsPerSecond: number; readonly megabytesPerSecond: number } | null;
  readonly consumed: { readonly recordsPerSecond: number; readonly megabytesPerSecond: number } | null;
  readonly acknowledgementMs: Quantiles | null;
  readonly endToEndMs: Quantiles | null;
  readonly processes: readonly Readonly<Record<string, number | string | null>>[];
}

interface Result {
  readonly mode: string;
  readonly conditions: Readonly<Record<string, unknown>>;
  readonly options: Readonly<Record<string, unknown>>;
  readonly phases: readonly Phase[];
  readonly totals: {
    readonly acknowledged: number;
    readonly consumed: number;
    readonly missing: number;
    readonly failed: number;
  };
  readonly figures: Readonly<Record<string, number | readonly number[] | null>>;
}

/** Each test file closes it, because a hook here would belong only to the first file that imports this module. */
export const commands = new ReusedQuire();

export const bench = (args: string, folder = tmpdir()): Promise<QuireResult> =>
  commands.run(["bench", ...args.split(" ")], { environment: { TMPDIR: folder } });

/** Runs a benchmark with its own cluster. It must succeed and remove its files. */
export async function result(args: string): Promise<Result> {
  using temporary = mkdtempDisposableSync(join(tmpdir(), "quire-bench-test-"));
  const folder = temporary.path;
  const { code, stdout, stderr } = await bench(`${args} --json`, folder);
  assert.equal(code, 0, stderr);
  assert.deepEqual(
    readdirSync(folder).filter((name) => name.startsWith("quire-")),
    [],
  );
  const found = JSON.parse(stdout) as Result;
  assert.deepEqual([found.totals.failed, found.totals.missing], [0, 0]);
  for (const phase of found.phases) isPlausible(phase);
  return found;
}

function isPlausible({ seconds, acknowledgementMs, endToEndMs, processes }: Phase): void {
  assert.ok(seconds > 0 && seconds < 200);
  for (const latency of [acknowledgementMs, endToEndMs]) {
    if (latency === null) continue;
    const { p50, p99, p999, max, samples } = latency;
    assert.ok(
      0 < p50 && p50 <= p99 && p99 <= p999 && p999 <= max && max < 100_000 && samples > 0,
      JSON.stringify(latency),
    );
  }
  for (const { name, cpuSeconds, peakBytes, residentBytes, loopDelayMsP99 } of processes) {
    assert.ok(
      Number(cpuSeconds) >= 0 && Number(cpuSeconds) < seconds * 16,
      `${name} took ${cpuSeconds} s of CPU in ${seconds} s`,
    );
    assert.ok(
      Number(residentBytes) > 20e6 && Number(peakBytes) >= Number(residentBytes) * 0.9 && Number(peakBytes) < 2e9,
      `${name}: ${peakBytes} bytes`,
    );
    assert.ok(Number(loopDelayMsP99) >= 0);
  }
}

export const only = <T>(list: readonly T[]): T => {
  assert.equal(list.length, 1);
  return list[0] as T;
};
export const namesOf = ({ processes }: Phase): unknown[] => processes.map(({ name }) => name).sort();
export const named = ({ processes }: Phase, name: string) => processes.find((each) => each["name"] === name) ?? {};
