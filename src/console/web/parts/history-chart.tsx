import { signal } from "@preact/signals";
import { useEffect, useMemo } from "preact/hooks";
import type { History } from "../../../client/index.ts";
import { usePolled } from "../shell/polled.ts";
import { Chart, type ChartProps } from "./chart.tsx";
import { Choice } from "./choice.tsx";
import { Failure } from "./state.tsx";

const RANGES = [
  { value: "900000", text: "15 min", words: "15 minutes" },
  { value: "3600000", text: "1 h", words: "hour" },
  { value: "86400000", text: "24 h", words: "24 hours" },
] as const;

/** The range that all charts cover. */
const range = signal<(typeof RANGES)[number]["value"]>("3600000");

const POLL_MS = 10_000;
const HEIGHT = 200;
const LEGEND_HEIGHT = 20;
/** The shortest history that a chart shows: two minutes. */
const STEPS_MIN = 12;

interface HistoryChartProps extends Pick<ChartProps, "format" | "height" | "least"> {
  readonly title: string;
  /** One of `cluster`, `nodeId`, `topic` and `group`, with its name. A queue group has `topic` and `queue`. */
  readonly subject: Readonly<Record<string, string>>;
  /** The lines' names, and the names of their series in the history. */
  readonly lines: readonly { readonly name: string; readonly series: string }[];
  /** Called with the highest value after each answer, so that several charts can have the same axis. */
  readonly onHighest?: (value: number) => void;
  /** Whether the choice of the range is beside the title. Default: true. */
  readonly hasRange?: boolean;
}

/** Returns the index at which a chart begins: a history that is shorter than the range uses the whole width. */
function firstShown(series: readonly (readonly (number | null | undefined)[])[]): number {
  const known = series.map((values) => values.findIndex((value) => value != null)).filter((index) => index >= 0);
  return Math.max(0, Math.min(...known, (series[0]?.length ?? 0) - STEPS_MIN));
}

/** Chooses the range of all charts. */
export const RangeChoice = () => (
  <Choice
    label="Time covered by the charts"
    options={RANGES}
    value={range.value}
    onChange={(value) => {
      range.value = value;
    }}
  />
);

/** How statistics of the cluster, a topic, a group or a broker have changed in the last minutes or hours. */
export function HistoryChart({
  title,
  subject,
  lines,
  format,
  height = HEIGHT,
  least,
  hasRange = true,
  onHighest,
}: HistoryChartProps) {
  // `withQuery` would leave out the empty name that a Kafka group can have.
  const polled = usePolled<History>(
    `/history?${new URLSearchParams({ ...subject, durationMs: range.value })}`,
    POLL_MS,
  );
  const history = polled.answer;
  const data = useMemo(() => {
    if (history === undefined) return { times: [], lines: lines.map(({ name }) => ({ name, values: [] })) };
    const { startMs, stepMs, series } = history;
    const steps = Math.max(0, ...lines.map((line) => series[line.series]?.length ?? 0));
    // A series can be missing by itself: a queue group has a history of its own, but shows that of its topic too.
    const all = lines.map((line) => ({
      name: line.name,
      values: series[line.series] ?? new Array<null>(steps).fill(null),
    }));
    const skipped = firstShown(all.map(({ values }) => values));
    const chosen = all.map(({ name, values }) => ({ name, values: values.slice(skipped) }));
    return {
      times: (chosen[0]?.values ?? []).map((_value, index) => startMs + (skipped + index + 1) * stepMs),
      lines: chosen,
    };
  }, [history, lines]);
  useEffect(
    () => onHighest?.(Math.max(0, ...data.lines.flatMap(({ values }) => values.map((value) => value ?? 0)))),
    [data, onHighest],
  );
  const isEmpty = data.lines.every(({ values }) => values.every((value) => value == null));
  const words = RANGES.find(({ value }) => value === range.value)?.words;
  return (
    <section class="history">
      <header class="section-head">
        <h2>{title}</h2>
        {hasRange && <RangeChoice />}
      </header>
      <Failure polled={polled} />
      {isEmpty ? (
        <p class="chart-empty" style={{ height: `${height + LEGEND_HEIGHT}px` }}>
          {history !== undefined && `No values in the last ${words}`}
        </p>
      ) : (
        <Chart
          title={`${title} in the last ${words}`}
          {...data}
          format={format}
          height={height}
          {...(least !== undefined && { least })}
        />
      )}
    </section>
  );
}
