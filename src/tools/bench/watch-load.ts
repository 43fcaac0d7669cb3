/** Functions that wait for a phase of a benchmark and show a progress bar. */

import { QuireError } from "../../base/errors.ts";
import { systemClock } from "../../base/system-ports.ts";
import { inMegabytes } from "./bench-folder.ts";
import type { BenchHost } from "./bench-host.ts";
import type { Load } from "./load.ts";
import { announcePhase } from "./probes/announce-phase.ts";
import type { NamedPhase } from "./result.ts";
import type { Testbed } from "./testbed.ts";

const POLL_MS = 100;
/**
 * The time without progress after which a load counts as failed. The cluster is then probably down, or the disks are
 * full.
 */
const STALLED_MS_MAX = 60_000;
/** The time between two updates of the progress bar: twice the period of the workers' reports. */
const SHOW_EVERY_MS = 500;

interface Watch {
  readonly what: string;
  readonly timeoutMs: number;
  /**
   * Returns the completed share of the work. The phase ends when the share is 1 or more, or after `timeoutMs`. Without
   * this function, the phase always lasts `timeoutMs`.
   */
  readonly share?: () => number;
}

/**
 * Waits for the end of a phase, and shows the rates and the latency of the load.
 *
 * @throws QuireError NOT_READY if `share` is given and the load makes no progress for `STALLED_MS_MAX`; or the signal's
 *   reason if the benchmark is interrupted
 */
export async function watchLoad(testbed: Testbed, load: Load, { what, timeoutMs, share }: Watch): Promise<void> {
  const startMs = systemClock.monotonicMs();
  const done = (): number => share?.() ?? (systemClock.monotonicMs() - startMs) / timeoutMs;
  const progress = testbed.host.showProgress(what);
  let before = { atMs: startMs, produce: load.now("produce").records, consume: load.now("consume").records };
  let lastChangeMs = startMs;
  try {
    for (;;) {
      const leftMs = startMs + timeoutMs - systemClock.monotonicMs();
      if (leftMs <= 0 || done() >= 1) return;
      await testbed.wait(Math.min(POLL_MS, leftMs));
      if (systemClock.monotonicMs() - before.atMs < SHOW_EVERY_MS) continue;
      const produce = load.now("produce");
      const consume = load.now("consume");
      const now = { atMs: systemClock.monotonicMs(), produce: produce.records, consume: consume.records };
      const shown = before;
      const perSecond = (kind: "produce" | "consume"): string =>
        Math.round(((now[kind] - shown[kind]) / Math.max(1, now.atMs - shown.atMs)) * 1e3).toLocaleString("en");
      progress.update(done(), () => {
        const latency = (produce.latency ?? consume.latency)?.p99.toFixed(1) ?? "–";
        return `${perSecond("produce")} acknowledged/s  ${perSecond("consume")} consumed/s  p99 ${latency} ms`;
      });
      if (produce.records + consume.records > before.produce + before.consume) lastChangeMs = now.atMs;
      else if (share !== undefined && load.hasWorkers && now.atMs - lastChangeMs > STALLED_MS_MAX)
        throw stalled(what, testbed);
      before = now;
    }
  } finally {
    progress.stop();
  }
}

/**
 * Waits for `ms`, and then until the phase has samples, but for at most `STALLED_MS_MAX` more. A phase without samples
 * would measure nothing.
 */
export async function watchForSamples(testbed: Testbed, load: Load, what: string, ms: number): Promise<void> {
  await watchLoad(testbed, load, { what, timeoutMs: ms });
  const endMs = systemClock.monotonicMs() + STALLED_MS_MAX;
  while (!load.hasSamples && systemClock.monotonicMs() < endMs) await testbed.wait(POLL_MS);
}

function stalled(what: string, { freeBytes }: Testbed): QuireError {
  const space = freeBytes === undefined ? "" : `; the brokers' disk has ${inMegabytes(freeBytes)} free`;
  return new QuireError(
    "NOT_READY",
    `${what}: no record was acknowledged or consumed for ${STALLED_MS_MAX / 1e3} s${space}`,
  );
}

/** Shows a progress bar until `work` settles. @param share returns the completed share of the work, if known */
export async function showDuring<T>(
  host: BenchHost,
  what: string,
  work: Promise<T>,
  share: (elapsedMs: number) => number = () => 0,
): Promise<T> {
  const progress = host.showProgress(what);
  const startMs = systemClock.monotonicMs();
  const timer = systemClock.every(SHOW_EVERY_MS, () => {
    const elapsedMs = systemClock.monotonicMs() - startMs;
    progress.update(share(elapsedMs), () => `${Math.round(elapsedMs / 1e3)} s`);
  });
  try {
    return await work;
  } finally {
    timer.cancel();
    progress.stop();
  }
}

/** Waits for a fixed time, with a progress bar. @throws the signal's reason if the benchmark is interrupted */
export const pause = (testbed: Testbed, what: string, ms: number): Promise<void> =>
  showDuring(testbed.host, what, testbed.wait(ms), (elapsedMs) => elapsedMs / ms);

/** Measures a running load until `wait` resolves. */
export async function measurePhase(
  testbed: Testbed,
  load: Load,
  name: string,
  wait: () => Promise<void>,
): Promise<NamedPhase> {
  await load.startPhase();
  await testbed.startProfiles();
  await announcePhase(name, wait, testbed.processNames());
  const phase = await load.endPhase();
  await testbed.saveProfiles(name);
  return { name, ...phase };
}
