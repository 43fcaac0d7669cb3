import { QuireError } from "../../base/errors.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { durationOf } from "../options/unit-options.ts";
import { runTop } from "../top/run-top.ts";
import { ROWS_MAX } from "../top/top-sample.ts";
import { VIEWS } from "../top/top-state.ts";

/** Brokers measure at most once per second. */
const INTERVAL_MS_MIN = 1_000;
const INTERVAL_MS_MAX = 3_600_000;

export const topCommand = command({
  usage: "top [view]",
  summary: "Show live what the cluster does: problems, busy topics, the lag of groups, brokers, queues and load",
  positionals: { view: { choices: VIEWS, default: VIEWS[0], describe: "What to list first" } },
  options: {
    filter: { type: "string", requiresArg: true, default: "", describe: "Only names that contain this text" },
    interval: { type: "string", requiresArg: true, default: "2s", describe: "Time between two measurements, from 1s" },
    once: { type: "boolean", default: false, describe: "Print the state once, and end" },
    rows: {
      type: "number",
      requiresArg: true,
      default: 100,
      describe: `Maximum number of topics or groups to print, up to ${ROWS_MAX.toLocaleString("en")}`,
    },
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [
    [
      "$0 top",
      "in a terminal. " +
        "Keys: t g b w l show topics, groups, brokers, work queues and load, s sorts, / filters, p pauses, q quits",
    ],
    ["$0 top groups --once", "the consumer groups that are furthest behind"],
    ["$0 top load", "the busiest users, connections and kinds of background work"],
    ["$0 top --json --interval 10s", "one JSON object per line, every ten seconds"],
  ],
  async run(args) {
    const intervalMs = durationOf("interval", args.interval);
    if (intervalMs === undefined || intervalMs < INTERVAL_MS_MIN || intervalMs > INTERVAL_MS_MAX) {
      throw new QuireError("INVALID_FIELD", `--interval ${args.interval} is not a duration from 1s to 1h`);
    }
    if (args.rows < 1 || args.rows > ROWS_MAX)
      throw new QuireError("INVALID_FIELD", `--rows ${args.rows} is not a number from 1 to ${ROWS_MAX}`);
    await runTop({ ...args, intervalMs });
  },
});
