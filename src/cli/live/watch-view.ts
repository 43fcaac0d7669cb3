import type { Latest } from "./latest.js";
import type { LiveView } from "./run-live.js";
import { scroll } from "./scroll.js";
import type { Line, Span } from "./styled-line.js";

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
