import progressBars from "cli-progress";
import { systemClock } from "../../base/system-ports.ts";
import { formatDuration } from "../../base/text/format.ts";
import { printMessage } from "./print.ts";

export interface ProgressBar {
  /**
   * @param share from 0 to 1; undefined if the amount of work is unknown. Only the label and the text are then shown.
   * @param text called only when it is shown
   */
  update(share: number | undefined, text: () => string): void;
  stop(): void;
}

const BAR_CHARACTERS = 30;
const LINE_INTERVAL_MS = 30_000;

/**
 * Shows a progress bar on standard error. If that is not a terminal, it shows nothing, or with `orLines` a line every
 * 30 seconds.
 */
export function showProgressBar(label: string, { orLines = false } = {}): ProgressBar {
  if (process.stderr.isTTY !== true) return orLines ? showLines(label) : { update() {}, stop() {} };
  const bar = new progressBars.SingleBar({
    stream: process.stderr,
    clearOnComplete: true,
    hideCursor: true,
    barsize: BAR_CHARACTERS,
    format: (options, params, { isKnown, text }: { isKnown: boolean; text: () => string }) =>
      [label, ...(isKnown ? [progressBars.Format.BarFormat(params.progress, options)] : []), text()].join("  "),
  });
  bar.start(1, 0, { isKnown: false, text: () => "" });
  return {
    update: (share, text) => bar.update(Math.min(1, share ?? 0), { isKnown: share !== undefined, text }),
    stop: () => bar.stop(),
  };
}

function showLines(label: string): ProgressBar {
  let latest = (): string => "";
  let elapsedMs = 0;
  const timer = systemClock.every(LINE_INTERVAL_MS, () => {
    elapsedMs += LINE_INTERVAL_MS;
    printMessage([`${label} for ${formatDuration(elapsedMs)}`, latest()].filter((part) => part !== "").join(": "));
  });
  return {
    update(_, text) {
      latest = text;
    },
    stop: () => timer.cancel(),
  };
}
