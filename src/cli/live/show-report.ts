/** The output of commands that show a state: once, or with `--watch` until the user quits. */

import { toQuireError } from "../../base/errors.ts";
import { systemClock } from "../../base/system-ports.ts";
import type { Quire } from "../../client/index.ts";
import { type ConnectionArgs, withQuire } from "../options/connection.ts";
import { jsonText, print, printJson, printMessage } from "../output/print.ts";
import { Latest } from "./latest.ts";
import { repeat } from "./repeat.ts";
import { type LiveView, runLive } from "./run-live.ts";
import { scroll } from "./scroll.ts";
import type { Line, Span } from "./styled-line.ts";
import { openTerminal } from "./terminal.ts";
import { untilInterrupted } from "./until-interrupted.ts";

const WATCH_MS = 2_000;

export const watchOption = {
  watch: {
    type: "boolean",
    alias: "w",
    default: false,
    describe: "Show the state again every two seconds, until q or Ctrl-C; with --json, one object per line",
  },
} as const;

export interface Report<Data> {
  /** The command, as the title of the screen. */
  readonly title: string;
  get(quire: Quire): Promise<Data>;
  /** Returns what `--json` prints. */
  json(data: Data): unknown;
  text(data: Data): string;
}

interface ReportArgs extends ConnectionArgs {
  readonly watch: boolean;
  readonly json: boolean;
}

/**
 * @throws QuireError if the first request fails. With `--watch`, later errors are shown, and the next request may
 *   succeed.
 */
export async function showReport<Data>(args: ReportArgs, report: Report<Data>): Promise<void> {
  if (!args.watch) {
    const data = await withQuire(args, report.get);
    return args.json ? printJson(report.json(data)) : print(report.text(data));
  }
  await untilInterrupted(args, (quire, signal) => watch(quire, { ...report, isJson: args.json, signal }));
}

interface WatchJob<Data> extends Report<Data> {
  readonly isJson: boolean;
  readonly signal: AbortSignal;
}

async function watch<Data>(quire: Quire, { isJson, signal, ...report }: WatchJob<Data>): Promise<void> {
  const first = await report.get(quire);
  if (signal.aborted) return;
  const timing = { clock: systemClock, intervalMs: WATCH_MS, signal };
  if (!isJson && process.stdout.isTTY === true) {
    using terminal = openTerminal();
    return await runLive(
      watchView({
        title: report.title,
        latest: new Latest(first, systemClock),
        get: () => report.get(quire),
        text: report.text,
      }),
      {
        ...timing,
        terminal,
      },
    );
  }
  const show = (data: Data): void => print(isJson ? jsonText(report.json(data)) : `${report.text(data)}\n`);
  show(first);
  await repeat(timing, async () => {
    try {
      show(await report.get(quire));
    } catch (thrown) {
      printMessage(`quire: ${toQuireError(thrown).message}`);
    }
  });
}

interface WatchViewOptions<Data> {
  readonly title: string;
  readonly latest: Latest<Data>;
  readonly get: () => Promise<Data>;
  readonly text: (data: Data) => string;
}

/** Shows the text of a report, which the user can scroll. */
export function watchView<Data>({ title, latest, get, text }: WatchViewOptions<Data>): LiveView {
  let first = 0;
  let rows = { visible: 1, total: 0 };
  return {
    update: (signal) => latest.update(get, signal),
    lines: ({ rows: height }) => {
      const all = text(latest.data).split("\n");
      rows = { visible: Math.max(1, height - 2), total: all.length };
      first = Math.max(0, Math.min(first, rows.total - rows.visible));
      const shown = all.slice(first, first + rows.visible).map((line): Line => [line]);
      const hidden = rows.total - first - shown.length;
      const keys =
        hidden > 0 || first > 0
          ? `lines ${first + 1} to ${first + shown.length} of ${rows.total}   ↑↓ scroll   q quit`
          : "q quit";
      return [[{ text: title, style: "bold" }, "  ", statusOf(latest)], ...shown, [{ text: keys, style: "dim" }]];
    },
    press: (key) => {
      if (key === "q" || key === "escape") return "quit";
      const next = scroll(key, first, rows);
      first = next ?? first;
      return next === undefined ? undefined : "draw";
    },
  };
}

const statusOf = ({ time, warning }: Latest<unknown>): Span =>
  warning === undefined ? { text: time, style: "dim" } : { text: warning, style: "red" };
