import { toQuireError } from "../../base/errors.ts";
import { systemClock } from "../../base/system-ports.ts";
import { formatClock } from "../../console/web/model/format.ts";
import { Latest } from "../live/latest.ts";
import { repeat } from "../live/repeat.ts";
import { type LiveView, runLive } from "../live/run-live.ts";
import { scroll } from "../live/scroll.ts";
import { formatLine } from "../live/styled-line.ts";
import { openTerminal } from "../live/terminal.ts";
import { untilInterrupted } from "../live/until-interrupted.ts";
import { type ConnectionArgs, withQuire } from "../options/connection.ts";
import { print, printJson, printMessage } from "../output/print.ts";
import { plainLines, topLines } from "./top-lines.ts";
import { ROWS_MAX, type StatisticsSource, type TopSample, takeSample } from "./top-sample.ts";
import { INITIAL_STATE, pressed, type TopState, type ViewName } from "./top-state.ts";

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
  using terminal = openTerminal();
  await runLive(topView(source, state, new Latest(first, systemClock)), {
    terminal,
    clock: systemClock,
    intervalMs,
    signal,
  });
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
    // Only on request, because the first answer takes a second.
    state.view === "load" ? source.load({ signal }) : undefined,
  ]);
  return { cluster, topics: topics.items, groups: groups.items, queues: queues.items, load };
}

/** Rows beyond the visible ones, so that scrolling shows rows at once. */
const ROWS_AHEAD = 100;
/** Without an answer after this time, the screen says that its numbers are old. */
const ANSWER_MS_MAX = 4_000;

/** @param latest the first sample, for `initial` */
export function topView(source: StatisticsSource, initial: TopState, latest: Latest<TopSample>): LiveView {
  let state = initial;
  let first = 0;
  let visible = 1;
  /** Whether the user has asked for other rows than those of the latest sample. They are also loaded during a pause. */
  let needsOther = false;
  const total = (): number => Math.min(latest.data.total, ROWS_MAX);
  return {
    update: async (signal) => {
      if (state.isPaused && !needsOther) return;
      const rowsMax = Math.min(ROWS_MAX, first + visible + ROWS_AHEAD);
      await latest.update(() => takeSample(source, state, { rowsMax, signal, timeoutMs: ANSWER_MS_MAX }), signal);
      if (!signal.aborted) needsOther = false;
    },
    lines: (size) => {
      const drawn = topLines({ sample: latest.data, state, time: latest.time, warning: latest.warning, first }, size);
      visible = drawn.visible;
      return drawn.lines;
    },
    press: (key) => {
      const next = state.isTyping ? undefined : scroll(key, first, { visible, total: total() });
      const changed = next === undefined ? pressed(state, key) : state;
      if (changed === "quit") return "quit";
      if (next === undefined && changed === state) return undefined;
      const isOtherList =
        changed.view !== state.view || changed.filter !== state.filter || changed.orders !== state.orders;
      const isResumed = state.isPaused && !changed.isPaused;
      state = changed;
      first = isOtherList ? 0 : (next ?? first);
      needsOther ||= isOtherList || first + visible > latest.data.list.rows.length;
      return needsOther || isResumed ? "update" : "draw";
    },
  };
}
