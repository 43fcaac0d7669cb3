/** The rows of `npm run bench` that can be profiled, and their programs. */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { queueRows } from "../bench/queues/rows.js";
import { halfRateOf, type RowOutcome } from "../bench/results-page.js";
import { rows } from "../bench/rows.js";
import { transactionRows } from "../bench/transactions/rows.js";

export interface ProfiledRow {
  readonly name: string;
  readonly title: string;
  /** Returns the arguments of Node. @param share factor for the warm-up and for amounts */
  readonly command: (share: number) => readonly string[];
}

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));
/** This row only measures how long processes take to start. */
const WITHOUT_PHASE = "restart";
/** The other rows of queues and transactions mix several loads, or measure faults. */
const AT_FULL_SPEED = ["jobs", "jobs-ordered", "transactions-transform", "transactions-small"];

const storedOutcomes = (): RowOutcome[] => JSON.parse(readFileSync(pathOf("../../../scripts/bench/results.json"), "utf8")) as RowOutcome[];

export const profiledRows: readonly ProfiledRow[] = [
  ...rows
    .filter(({ name }) => name !== WITHOUT_PHASE)
    .map((row) => ({
      ...row,
      command: (share: number) => {
        const halfRate = halfRateOf(storedOutcomes().find(({ name }) => name === row.halfOf));
        return [pathOf("../../src/cli/quire.js"), "bench", ...row.bench({ share, halfRate, mayDropCaches: false })];
      },
    })),
  ...queueRows
    .filter(({ name }) => AT_FULL_SPEED.includes(name))
    .map((row) => ({ ...row, command: (share: number) => [pathOf("../bench/queues/main.js"), row.name, String(share)] })),
  ...transactionRows
    .filter(({ name }) => AT_FULL_SPEED.includes(name))
    .map((row) => ({ ...row, command: (share: number) => [pathOf("../bench/transactions/main.js"), row.name, String(share), "--without-kafka"] })),
];
