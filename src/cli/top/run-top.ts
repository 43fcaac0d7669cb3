import { toQuireError } from "../../base/errors.js";
import { systemClock } from "../../base/system-ports.js";
import { formatClock } from "../../console/web/model/format.js";
import { Latest } from "../live/latest.js";
import { repeat } from "../live/repeat.js";
import { runLive } from "../live/run-live.js";
import { formatLine } from "../live/styled-line.js";
import { openTerminal } from "../live/terminal.js";
import { untilInterrupted } from "../live/until-interrupted.js";
import { type ConnectionArgs, withQuire } from "../options/connection.js";
import { print, printJson, printMessage } from "../output/print.js";
import { plainLines } from "./top-lines.js";
import { type StatisticsSource, type TopSample, takeSample } from "./top-sample.js";
import { INITIAL_STATE, type TopState, type ViewName } from "./top-state.js";
import { topView } from "./top-view.js";

interface TopArgs extends ConnectionArgs {
  readonly view: ViewName;
  readonly filter: string;
  readonly intervalMs: number;
  readonly rows: number;
  readonly once: boolean;
  readonly json: boolean;
}

interface Job extends TopArgs {
  readonly state: TopState;
  readonly signal: AbortSignal;
}

/** @throws QuireError if the first requests fail. Later errors are shown, and the next requests may succeed. */
export async function runTop(args: TopArgs): Promise<void> {
  const state = { ...INITIAL_STATE, view: args.view, filter: args.filter };
  if (args.once) {
    const { signal } = new AbortController();
    return await withQuire(args, (quire) => printSample(quire.statistics(), { ...args, state, signal }));
  }
  const show = args.json || process.stdout.isTTY !== true ? printSamples : showScreen;
  await untilInterrupted(args, (quire, signal) => show(quire.statistics(), { ...args, state, signal }));
}

async function showScreen(source: StatisticsSource, { state, rows, signal, intervalMs }: Job): Promise<void> {
  const first = await takeSample(source, state, { rowsMax: rows, signal });
  const terminal = openTerminal();
  try {
    await runLive(topView(source, state, new Latest(first, systemClock)), {
      terminal,
      clock: systemClock,
      intervalMs,
      signal,
    });
  } finally {
    terminal.close();
  }
}

async function printSamples(source: StatisticsSource, job: Job): Promise<void> {
  const { signal, intervalMs } = job;
  await printSample(source, job);
  await repeat({ clock: systemClock, intervalMs, signal }, () =>
    printSample(source, job).catch((thrown: unknown) => {
      if (!signal.aborted) printMessage(`quire: ${toQuireError(thrown).message}`);
    }),
  );
}

async function printSample(source: StatisticsSource, job: Job): Promise<void> {
  const { json, once, state, rows, signal } = job;
  if (json) return (once ? printJson : printJsonLine)(await takeWholeSample(source, job));
  const sample = await takeSample(source, state, { rowsMax: rows, signal });
  // An empty line separates the samples.
  print(`${textOf(sample)}${once ? "" : "\n"}`);
}

const printJsonLine = (value: unknown): void => print(JSON.stringify(value));

const textOf = (sample: TopSample): string =>
  plainLines(sample, formatClock(sample.cluster.measuredMs, "local"))
    .map((line) => formatLine(line, { width: Number.POSITIVE_INFINITY, hasColours: false }).trimEnd())
    .join("\n");

/** Returns what `--json` prints. Scripts depend on the names of the fields. */
async function takeWholeSample(source: StatisticsSource, { filter, rows, state, signal }: Job): Promise<object> {
  const page = { contains: filter, pageSize: rows, signal };
  const [cluster, topics, groups, queues, load] = await Promise.all([
    source.cluster({ signal }),
    source.topics({ ...page, order: state.orders.topics }),
    source.groups({ ...page, withKafka: true, order: state.orders.groups }),
    source.queues({ ...page, order: state.orders.queues }),
    // Only on request, because the first answer takes a second, and older brokers have none.
    state.view === "load" ? source.load({ signal }) : undefined,
  ]);
  return { cluster, topics: topics.items, groups: groups.items, queues: queues.items, load };
}
