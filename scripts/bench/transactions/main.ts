/**
 * `main.js NAME[,NAME…] [SHARE] [ROUNDS] [--without-kafka]`: measures rows of `rows.ts`, and prints one line of JSON for each. SHARE is a factor for times and
 * amounts. The rounds of a row share one cluster, and all rows share one Kafka, because starts and warm-ups take longer than the measurements.
 */
import { constants, tmpdir } from "node:os";
import { parseArgs } from "node:util";
import { conditions } from "../../../src/cli/bench/conditions.js";
import type { Figures } from "../queues/rows.js";
import { measureCoordinatorKilled } from "./coordinator-killed.js";
import { Kafka } from "./kafka.js";
import type { MeasuredRow } from "./rows.js";
import { quantile, type Session } from "./session.js";
import { measureHeld, measureOneAtATime, measureSmall } from "./small-transactions.js";
import { measureTransform } from "./transform.js";

const { values: options, positionals } = parseArgs({ allowPositionals: true, options: { "without-kafka": { type: "boolean", default: false } } });
const [names = "", share = "1", rounds = "1"] = positionals;

let kafka: Promise<Kafka | undefined> | undefined;
let smallRounds: readonly Figures[] | undefined;

const session: Session = {
  share: Number(share),
  async kafka() {
    if (!options["without-kafka"]) kafka ??= Kafka.start();
    return await kafka;
  },
  async rounds(measure) {
    const all: Figures[] = [];
    while (all.length < Number(rounds)) all.push(await measure());
    return all;
  },
};

/** Even an idle Kafka takes processor time, which the rows that measure latencies would show. */
async function stopKafka(): Promise<void> {
  const started = kafka;
  kafka = undefined;
  // The row that has started it has already reported a failure of the start.
  await (await started?.catch(() => undefined))?.[Symbol.asyncDispose]();
}

async function halfOfPeak(): Promise<number> {
  smallRounds ??= await measureSmall({ ...session, kafka: async () => undefined });
  const rates = smallRounds.map(({ rate = 0 }) => rate);
  return quantile(rates, 0.5) / 2;
}

const ROWS_WITH_KAFKA: Readonly<Record<string, () => Promise<readonly Figures[]>>> = {
  "transactions-transform": () => measureTransform(session),
  async "transactions-small"() {
    smallRounds = await measureSmall(session);
    return smallRounds;
  },
};

const ROWS: typeof ROWS_WITH_KAFKA = {
  ...ROWS_WITH_KAFKA,
  "transactions-one-at-a-time": () => measureOneAtATime(session),
  "transactions-held": async () => await measureHeld(session, await halfOfPeak()),
  "transactions-failover": () => measureCoordinatorKilled(session),
};

const chosen = names.split(",");
const wrong = chosen.find((name) => !Object.hasOwn(ROWS, name));
if (wrong !== undefined) throw new Error(`there is no row ${wrong}; use ${Object.keys(ROWS).join(", ")}`);
// Kafka is stopped on "exit", which a signal alone does not cause.
for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => process.exit(128 + constants.signals[signal]));
for (const [name, measure] of Object.entries(ROWS).filter(([each]) => chosen.includes(each))) {
  if (!Object.hasOwn(ROWS_WITH_KAFKA, name)) await stopKafka();
  process.stderr.write(`${name} …\n`);
  try {
    const row: MeasuredRow = { name, conditions: conditions(tmpdir()), rounds: await measure() };
    process.stdout.write(`${JSON.stringify(row)}\n`);
  } catch (thrown) {
    // The next rows are still measured.
    process.exitCode = 1;
    process.stderr.write(`${name} failed: ${thrown instanceof Error ? thrown.stack : String(thrown)}\n`);
  }
}
await stopKafka();
process.exit();
