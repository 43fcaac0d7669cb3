/** Shows the progress of a change that the cluster carries out by itself. */
import { QuireError } from "../../base/errors.ts";
import { systemClock } from "../../base/system-ports.ts";
import { formatBytes, formatDuration } from "../../base/text/format.ts";
import type { MoveSelection, MoveTotals, Quire, WaitOptions } from "../../client/index.ts";
import { interruption } from "../command-line/signals.ts";
import { plural, printMessage } from "../output/print.ts";
import { showProgressBar } from "../output/progress-bar.ts";

/** What remains to be done. */
export interface Remainder {
  readonly text: string;
  /** The number of things to do, such as moves. */
  readonly count: number;
  readonly bytes: number;
  readonly obstacles: readonly string[];
}

/** What a command changes, as its command line names it: `quire KIND resume NAME`. */
export interface Subject {
  readonly kind: "broker" | "machine";
  readonly name: string;
}

interface Following<Progress, Result> {
  readonly label: string;
  /** Says how to continue after Ctrl-C, one line for each command. */
  readonly advice: readonly string[];
  readonly wait: (options: WaitOptions<Progress>) => Promise<Result>;
  readonly remainder: (progress: Progress) => Remainder;
}

/** Without a terminal, a line is printed at most this often. */
const LINE_MS = 5_000;
/** A move without records takes about as long as copying this many bytes. */
const BYTES_PER_COUNT = 100_000;
/** A shorter time gives no useful rate. */
const ESTIMATE_AFTER_MS = 3_000;

/**
 * Waits, with a bar on a terminal and with lines otherwise.
 *
 * @throws QuireError CANCELLED after Ctrl-C, which ends only the wait
 */
export async function follow<Progress, Result>({
  label,
  advice,
  wait,
  remainder,
}: Following<Progress, Result>): Promise<Result> {
  const signal = interruption();
  const bar = showProgressBar(label);
  const startMs = systemClock.monotonicMs();
  let workMax = 0;
  let lineDueMs = startMs;
  let share: number | undefined;
  const show = (text: string): void => {
    bar.update(share, () => text);
    if (process.stderr.isTTY === true || systemClock.monotonicMs() < lineDueMs) return;
    lineDueMs = systemClock.monotonicMs() + LINE_MS;
    printMessage(`${label}: ${text}`);
  };
  const onProgress = (progress: Progress): void => {
    const { text, count, bytes, obstacles } = remainder(progress);
    const work = bytes + BYTES_PER_COUNT * count;
    workMax = Math.max(workMax, work);
    share = workMax === 0 ? undefined : 1 - work / workMax;
    const elapsedMs = systemClock.monotonicMs() - startMs;
    const isEstimable = work > 0 && work < workMax && elapsedMs > ESTIMATE_AFTER_MS && obstacles.length === 0;
    const left = isEstimable ? `, about ${formatDuration(Math.max(1_000, (elapsedMs * work) / (workMax - work)))}` : "";
    show(obstacles.length === 0 ? text + left : `${text}; waiting, because ${obstacles.join(", and ")}`);
  };
  try {
    return await wait({ signal, onProgress, onError: ({ message }) => show(`no answer, trying again (${message})`) });
  } catch (thrown) {
    throw signal.aborted
      ? new QuireError("CANCELLED", ["interrupted; the cluster continues without this command", ...advice].join("\n"))
      : thrown;
  } finally {
    bar.stop();
  }
}

export function movesRemainder({ moves, missingBytes, obstacles }: MoveTotals): Remainder {
  const text = `${plural(moves, "partition")}${missingBytes > 0 ? ` and ${formatBytes(missingBytes)}` : ""} to go`;
  return { text, count: moves, bytes: missingBytes, obstacles };
}

/** Says on standard error what holds up moves that a command has started and does not wait for. */
export async function noteObstacles(quire: Quire, selection: MoveSelection): Promise<void> {
  // The moves have started, so the command must not fail.
  const list = await quire.admin.moves({ ...selection, limit: 1 }).catch(() => undefined);
  const obstacles = list?.totals.obstacles ?? [];
  if (obstacles.length > 0) printMessage(`Moves are waiting, because ${obstacles.join(", and ")}.`);
}

/** Waits for the selected moves. @param canCancel whether `move cancel` ends these moves */
export function followMoves(quire: Quire, selection: MoveSelection, { canCancel = true } = {}): Promise<void> {
  const { topic, partition } = selection;
  const flags = `${topic === undefined ? "" : ` --topic ${topic}`}${partition === undefined ? "" : ` --partition ${partition}`}`;
  return follow({
    label: "Moving",
    advice: [
      `to wait again: quire move list --wait${flags}`,
      ...(canCancel ? [`to cancel: quire move cancel${flags || " --all"}`] : []),
    ],
    wait: (options) => quire.admin.waitForMoves({ ...selection, ...options }),
    remainder: movesRemainder,
  });
}
