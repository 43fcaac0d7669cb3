import { useSignal } from "@preact/signals";
import { useEffect, useRef } from "preact/hooks";
import uPlot from "uplot";
import { formatClock, UNKNOWN } from "../model/format.ts";
import { isDark, zone } from "../shell/preferences.ts";
import { chartOptions } from "./chart-options.ts";

/** A line of a chart. The first one is solid, the second dashed. */
export interface Curve {
  readonly name: string;
  readonly values: readonly (number | null | undefined)[];
}

export interface ChartProps {
  /** What the chart shows, for people who do not see it. */
  readonly title: string;
  /** Times in milliseconds since 1970, in ascending order. */
  readonly times: readonly number[];
  readonly lines: readonly Curve[];
  readonly format: (value: number | null | undefined) => string;
  readonly height?: number;
  /** The upper end of the axis is at least this value, so that noise near zero stays small. */
  readonly least?: number;
  /** Whether to write the highest value beside its point. */
  readonly hasPeak?: boolean;
}

const HEIGHT = 200;

const toData = (times: readonly number[], lines: readonly Curve[]): uPlot.AlignedData => [
  times.map((time) => time / 1000),
  ...lines.map(({ values }) => values.map((value) => value ?? null)),
];

const lastKnown = (values: Curve["values"]): number | undefined =>
  values.findLast((value): value is number => typeof value === "number");

function summary({ title, lines, format }: ChartProps): string {
  const texts = lines.map(({ name, values }) => {
    const known = values.filter((value): value is number => typeof value === "number");
    if (known.length === 0) return `${name}: unknown`;
    const least = known.reduce((a, b) => Math.min(a, b));
    const most = known.reduce((a, b) => Math.max(a, b));
    return `${name}: now ${format(known.at(-1))}, between ${format(least)} and ${format(most)}`;
  });
  return `${title}. ${texts.join(". ")}.`;
}

/**
 * A chart of values over time, with the value under the pointer in its legend, and a summary in words for screen
 * readers.
 */
export function Chart(props: ChartProps) {
  const { times, lines, format, height = HEIGHT } = props;
  const place = useRef<HTMLDivElement>(null);
  const chart = useRef<uPlot>(null);
  /** The chart reads from it what can change after its creation. */
  const latest = useRef(props);
  latest.current = props;
  const pointed = useSignal<number | undefined>(undefined);
  const inZone = zone.value;
  const shape = `${lines.map(({ name }) => name).join("|")} ${isDark.value} ${inZone} ${height}`;
  // `shape` stands for everything that needs a new chart.
  useEffect(() => {
    const element = place.current;
    if (element === null) return;
    const created = new uPlot(
      chartOptions(
        () => latest.current,
        inZone,
        (index) => {
          pointed.value = index;
        },
      ),
      toData(times, lines),
      element,
    );
    created.setSize({ width: element.clientWidth, height });
    chart.current = created;
    const observer = new ResizeObserver(() => created.setSize({ width: element.clientWidth, height }));
    observer.observe(element);
    return () => {
      observer.disconnect();
      created.destroy();
    };
  }, [shape]);
  useEffect(() => chart.current?.setData(toData(times, lines)), [times, lines, props.least]);
  const at = pointed.value;
  const time = at === undefined ? undefined : times[at];
  return (
    <figure class="chart">
      <div class="legend" aria-hidden="true">
        {lines.map(({ name, values }, index) => (
          <span key={name} class={`line-${index + 1}`}>
            {name} <b>{at === undefined ? format(lastKnown(values)) : format(values[at])}</b>
          </span>
        ))}
        <span class="pointed">{time === undefined ? "" : formatClock(time, inZone)}</span>
      </div>
      <div ref={place} class="plot" style={{ height: `${height}px` }} aria-hidden="true" />
      <figcaption class="unseen">{times.length === 0 ? `${props.title}: ${UNKNOWN}` : summary(props)}</figcaption>
    </figure>
  );
}
