/** The screen of `quire top`. */

import { widthOf } from "../../base/text/fit-text.ts";
import { formatByteRate, formatCount, formatRate, formatShare, UNKNOWN } from "../../base/text/format.ts";
import type { ClusterStatistics } from "../../client/index.ts";
import { diskUse } from "../../console/web/model/broker-resources.ts";
import type { Size } from "../live/run-live.ts";
import { type Line, type Span, textOf } from "../live/styled-line.ts";
import { isForPerson, plural } from "../output/print.ts";
import { fitColumns, type Part } from "./fit-columns.ts";
import { type ProblemLayout, problemLines } from "./problem-lines.ts";
import {
  BYTE_RATE_WIDTH,
  brokerColumns,
  groupColumns,
  loadColumns,
  queueColumns,
  topicColumns,
} from "./top-columns.ts";
import type { TopRows, TopSample } from "./top-sample.ts";
import { ORDERS, type TopState, VIEWS } from "./top-state.ts";

/** The part of the screen that problems may take. The list gets the other lines. */
const PROBLEMS_SHARE = 0.4;
const KEYS = "q quit  t topics  g groups  b brokers  w queues  l load  s sort  / filter  ? help";
const FEWER_KEYS = KEYS.replace("  s sort", "");
const TYPING_KEYS = "Enter keeps the filter  Esc removes it";
const HELP_KEYS = "Esc back  q quit";

export interface TopScreen {
  readonly sample: TopSample;
  readonly state: TopState;
  /** The time of the sample. */
  readonly time: string;
  /** Says why the sample is not up to date. */
  readonly warning: string | undefined;
  /** The first row of the list that is shown. */
  readonly first: number;
}

/** Returns all lines of the screen, and the number of rows of the list that are visible. */
export function topLines(
  screen: TopScreen,
  { columns: width, rows }: Size,
): { readonly lines: readonly Line[]; readonly visible: number } {
  const { sample, state, warning } = screen;
  const above: Line[] = [
    ...(warning === undefined ? [] : [[{ text: warning, style: "red" } as const]]),
    ...stateLines(sample.cluster, { combines: true, width, linesMax: Math.max(1, Math.floor(rows * PROBLEMS_SHARE)) }),
    ...noteLines(sample),
    figuresLine(screen, width),
    [],
  ];
  const below = Math.max(3, rows - above.length - 1);
  // The list has a line with the names of the views, and a head.
  const visible = below - 2;
  const body = state.isHelp ? HELP_LINES : bodyLines(screen, { width, visible });
  const keys = state.isHelp ? HELP_KEYS : state.isTyping ? TYPING_KEYS : KEYS.length > width ? FEWER_KEYS : KEYS;
  return {
    lines: [...above, ...Array.from({ length: below }, (_, at) => body[at] ?? []), [{ text: keys, style: "dim" }]],
    visible,
  };
}

/** Returns a sample without a screen around it. A script gets each problem, and the names of topics and groups. */
export function plainLines(sample: TopSample, time: string): readonly Line[] {
  const { cluster } = sample;
  const list = isForPerson() ? sample.list : withoutDisplayNames(sample.list);
  const width = Number.POSITIVE_INFINITY;
  const figures = figuresOf(cluster).map(([name, value]) => `${name} ${value}`);
  return [
    [`${time}  ${figures.join("  ")}`],
    ...stateLines(cluster, { combines: isForPerson(), width, linesMax: Number.POSITIVE_INFINITY }),
    ...noteLines(sample),
    [],
    ...listLines({ cluster, list }, { first: 0, end: list.rows.length, width }),
  ];
}

function withoutDisplayNames(list: TopRows): TopRows {
  if (list.view === "topics") return { ...list, rows: list.rows.map(({ display: _, ...row }) => row) };
  if (list.view === "queues") return { ...list, rows: list.rows.map(({ display: _, ...row }) => row) };
  return list;
}

const noteLines = ({ notes = [] }: TopSample): Line[] => notes.map((text) => [{ text, style: "yellow" }]);

/** What needs attention, or that nothing does. */
function stateLines(cluster: ClusterStatistics, layout: ProblemLayout): Line[] {
  const { problems, brokers, topics, groups } = cluster;
  if (problems.length > 0) return problemLines(cluster, layout);
  return [
    [
      { text: "● All is well", style: "green" },
      {
        text: `  ${plural(brokers.length, "broker")}, ${plural(topics, "topic")}, ${plural(groups, "consumer group")}`,
        style: "dim",
      },
    ],
  ];
}

/** The numbers of the whole cluster, most important first. */
function figuresOf({ traffic, brokers, partitions }: ClusterStatistics): (readonly [name: string, value: string])[] {
  const fullest = brokers
    .map(diskUse)
    .reduce((most, use) => ((use?.used ?? 0) > (most?.used ?? 0) ? use : most), undefined);
  return [
    ["In", formatByteRate(traffic?.bytesIn).padEnd(BYTE_RATE_WIDTH)],
    ["Out", formatByteRate(traffic?.bytesOut).padEnd(BYTE_RATE_WIDTH)],
    ["Brokers", `${brokers.filter(({ alive }) => alive).length} of ${brokers.length}`],
    ["Fullest disk", formatShare(fullest?.used)],
    ["Records in", formatRate(traffic?.recordsIn)],
    ["Records out", formatRate(traffic?.recordsOut)],
    ["Partitions", formatCount(partitions)],
  ];
}

function figuresLine({ sample: { cluster }, state, time }: TopScreen, width: number): Line {
  const right: Line = state.isPaused
    ? [{ text: "PAUSED", style: "inverse" }, ` ${time}`]
    : [{ text: time, style: "dim" }];
  const widthOfLine = (line: Line): number => line.reduce((sum, span) => sum + widthOf(textOf(span)), 0);
  const left: Span[] = [];
  for (const [name, value] of figuresOf(cluster)) {
    const figure: Line = [{ text: `${name} `, style: "dim" }, { text: value, style: "bold" }, "  "];
    if (widthOfLine([...left, ...figure, ...right]) > width) break;
    left.push(...figure);
  }
  return [...left, " ".repeat(Math.max(0, width - widthOfLine([...left, ...right]))), ...right];
}

function bodyLines(
  { sample, state, first }: TopScreen,
  { width, visible }: { readonly width: number; readonly visible: number },
): Line[] {
  const { cluster, list, total } = sample;
  if (list.view !== state.view) return [viewLine(cluster, state, ""), ["…"]];
  const end = first + visible;
  const place =
    total > visible ? `${formatCount(first + 1)}–${formatCount(Math.min(total, end))} of ${formatCount(total)}, ` : "";
  return [viewLine(cluster, state, place), ...listLines(sample, { first, end, width })];
}

function viewLine(
  { topics, groups, brokers, queues }: ClusterStatistics,
  { view, orders, filter, isTyping }: TopState,
  place: string,
): Line {
  const counts = { topics, groups, brokers: brokers.length, queues };
  const names = VIEWS.filter((name) => name !== "queues" || name === view || queues > 0).flatMap((name): Span[] => {
    const text = name === "load" ? name : plural(counts[name], name.slice(0, -1));
    return [name === view ? { text: ` ${text.toUpperCase()} `, style: "inverse" } : ` ${text} `, " "];
  });
  const order = (ORDERS[view] as Readonly<Record<string, string>>)[orders[view]] ?? UNKNOWN;
  const chosen: Span[] =
    isTyping || filter !== "" ? ["  filter: ", { text: `${filter}${isTyping ? "_" : ""}`, style: "bold" }] : [];
  return [...names, { text: ` ${place}${order}`, style: "dim" }, ...chosen];
}

function listLines({ cluster, list }: Pick<TopSample, "cluster" | "list">, part: Part): Line[] {
  if (list.rows.length === 0) return [[`No ${list.view}`]];
  if (list.view === "topics") return fitColumns(topicColumns, list.rows, part);
  if (list.view === "groups") return fitColumns(groupColumns(cluster.measuredMs), list.rows, part);
  if (list.view === "queues") return fitColumns(queueColumns, list.rows, part);
  if (list.view === "load") return fitColumns(loadColumns, list.rows, part);
  return fitColumns(brokerColumns(cluster.brokers), list.rows, part);
}

const ROWS: readonly (readonly [name: string, meaning: string])[] = [
  ["t g b w l Tab", "show topics, consumer groups, brokers, work queues or the load"],
  ["s", "change the order"],
  ["/", "only names with a text; Esc shows all again"],
  ["↑ ↓ PgUp PgDn", "scroll, also with Home and End"],
  ["p", "pause: keep the numbers"],
  ["q Ctrl-C", "quit"],
  ["", ""],
  ["IN, OUT", "from producers, to consumers; mean of the last ten seconds"],
  ["BEHIND", "age of the oldest record that the group has not processed"],
  ["LAG", "records that the group has not processed; ≤ if it has a filter"],
  ["OLDEST", "time since which the oldest waiting job has been due"],
  ["DISK SYNC", "99 of 100 writes to the disk take at most this time"],
  ["EVENT LOOP", "99 of 100 times, the broker is late by at most this time"],
  ["BUSY", "share of a core that a user, connection or background work uses"],
  ["WAITING", "in the load: share of the time in which work waited for its turn"],
  ["▲", "needs attention, or is far from the other brokers"],
  ["–", "unknown"],
];

const NAME_WIDTH = Math.max(...ROWS.map(([name]) => name.length)) + 2;

const HELP_LINES: readonly Line[] = ROWS.map(([name, meaning]) => [
  { text: name.padEnd(NAME_WIDTH), style: "bold" },
  meaning,
]);
