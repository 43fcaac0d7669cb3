import type uPlot from "uplot";
import { formatClock, formatDay, formatDuration, formatMinute, type Zone } from "../model/format.ts";
import type { ChartProps } from "./chart.tsx";

const DAY_MS = 86_400_000;

/** The CSS colours of the lines, and their dashes for readers who cannot tell the colours apart. */
const STYLES = [
  { name: "--line-1", dash: [] },
  { name: "--line-2", dash: [6, 4] },
  { name: "--line-3", dash: [2, 3] },
] as const;

/** Steps of an axis with times in milliseconds. */
const SECOND_MS = 1000;
const TIME_STEPS = [1, 2, 5, 10, 20, 50, 100, 200, 500].concat(
  [1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1200, 1800, 3600, 7200, 14_400, 28_800, 86_400, 172_800, 604_800].map(
    (seconds) => seconds * SECOND_MS,
  ),
);

/** Steps of the time axis in seconds. */
const CLOCK_STEPS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10_800, 21_600, 43_200, 86_400];

const LETTER_WIDTH = 7;

/** The room for the labels of an axis. */
const widthOf = (labels: readonly string[] | null): number =>
  10 + LETTER_WIDTH * Math.max(3, ...(labels ?? []).map((label) => label.length));

/** @param props returns the present properties: the highest value of an axis can change after the chart's creation */
export function chartOptions(
  props: () => ChartProps,
  zone: Zone,
  onCursor: (index: number | undefined) => void,
): uPlot.Options {
  const { lines, format, hasPeak = false } = props();
  const style = getComputedStyle(document.documentElement);
  const colour = (name: string): string => style.getPropertyValue(name).trim();
  const axis = {
    stroke: colour("--muted"),
    font: "12px system-ui, sans-serif",
    ticks: { show: false },
    grid: { stroke: colour("--border"), width: 1 },
  };
  return {
    width: 300,
    height: 100,
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, points: { size: 7 } },
    padding: [16, 0, 0, 0],
    scales: { y: { range: (_chart, _low, high) => [0, Math.max(props().least ?? 0, high ?? 0) * 1.05 || 1] } },
    axes: [
      {
        ...axis,
        grid: { show: false },
        size: 28,
        space: 70,
        incrs: CLOCK_STEPS,
        values: (chart, splits) => timeLabels(chart, splits, zone),
      },
      {
        ...axis,
        size: (_chart, labels) => widthOf(labels),
        // A step is up to 2.5 times the previous one, so a low chart would otherwise have no label but 0.
        space: (_chart, _axis, _low, _high, height) => Math.min(40, height / 2.5),
        values: (_chart, splits) => splits.map((split) => format(split)),
        ...(format === formatDuration && { incrs: TIME_STEPS }),
      },
    ],
    series: [
      {},
      ...lines.map((_line, index) => {
        const { name, dash } = STYLES[index] ?? STYLES[0];
        return { stroke: colour(name), width: 1.75, dash: [...dash], points: { show: false } };
      }),
    ],
    hooks: {
      setCursor: [({ cursor }) => onCursor(cursor.idx ?? undefined)],
      draw: hasPeak ? [(chart) => drawPeak(chart, format, colour("--text"))] : [],
    },
  };
}

const PEAK_WIDTH = 70;

/**
 * Writes the highest value of the first line beside its point: before it if there is room, because a wait declines
 * after its peak.
 */
function drawPeak(chart: uPlot, format: ChartProps["format"], colour: string): void {
  const values = chart.data[1] ?? [];
  const high = Math.max(0, ...Array.from(values, (value) => value ?? 0));
  const time = chart.data[0][values.indexOf(high)];
  if (time === undefined) return;
  const x = chart.valToPos(time, "x", true);
  const y = chart.valToPos(high, "y", true);
  const isLeft = x > chart.bbox.left + PEAK_WIDTH * devicePixelRatio;
  const { ctx } = chart;
  ctx.save();
  ctx.fillStyle = colour;
  ctx.font = `600 ${13 * devicePixelRatio}px system-ui, sans-serif`;
  ctx.textAlign = isLeft ? "right" : "left";
  ctx.textBaseline = "middle";
  ctx.fillText(format(high), x + (isLeft ? -8 : 8) * devicePixelRatio, y + 4 * devicePixelRatio);
  ctx.restore();
}

/**
 * The labels of the time axis, without those that the end of the chart would cut off, or that would touch the other
 * axis.
 */
function timeLabels({ scales, bbox }: uPlot, splits: readonly number[], zone: Zone): string[] {
  const { min = 0, max = 0 } = scales["x"] ?? {};
  const pixelsPerSecond = bbox.width / devicePixelRatio / (max - min);
  return splits.map((split) => {
    const label = timeLabel(split * 1000, splits, zone);
    return Math.min(split - min, max - split) * pixelsPerSecond < (label.length * LETTER_WIDTH) / 2 ? "" : label;
  });
}

function timeLabel(ms: number, splits: readonly number[], zone: Zone): string {
  const [first = 0, second = 0] = splits;
  if (second - first >= DAY_MS / 1000) return formatDay(ms, zone);
  return second - first < 60 ? formatClock(ms, zone) : formatMinute(ms, zone);
}
