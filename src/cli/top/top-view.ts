import type { Latest } from "../live/latest.js";
import type { LiveView } from "../live/run-live.js";
import { scroll } from "../live/scroll.js";
import { topLines } from "./top-lines.js";
import { ROWS_MAX, type StatisticsSource, type TopSample, takeSample } from "./top-sample.js";
import { pressed, type TopState } from "./top-state.js";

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
