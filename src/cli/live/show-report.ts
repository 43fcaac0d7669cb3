/** The output of commands that show a state: once, or with `--watch` until the user quits. */
import { toQuireError } from "../../base/errors.js";
import { systemClock } from "../../base/system-ports.js";
import type { Quire } from "../../client/index.js";
import { type ConnectionArgs, withQuire } from "../options/connection.js";
import { jsonText, print, printJson, printMessage } from "../output/print.js";
import { Latest } from "./latest.js";
import { repeat } from "./repeat.js";
import { runLive } from "./run-live.js";
import { openTerminal } from "./terminal.js";
import { untilInterrupted } from "./until-interrupted.js";
import { watchView } from "./watch-view.js";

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
    const terminal = openTerminal();
    try {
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
    } finally {
      terminal.close();
    }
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
