/** The program of `npm run profile`. */
import { parseArgs } from "node:util";
import { print, printJson, printMessage, prose } from "../../src/cli/output/print.js";
import { formatReport } from "./format-report.js";
import { profiledRows } from "./profiled-rows.js";
import { recordRow } from "./record-row.js";
import { createReport } from "./report.js";
import { SourceFiles } from "./source-files.js";

const USAGE = "npm run profile -- ROW [--seconds 8] [--top 10] [--average] [--json] [--quick]";
const QUICK = { share: 0.1, seconds: 2 };
const FULL = { share: 1, seconds: 8 };
const NUMBER_MAX = 1_000;

function numberOf(flag: string, given: string | undefined, preset: number): number {
  const value = Number(given ?? preset);
  if (!(value >= 1 && value <= NUMBER_MAX)) throw new Error(`--${flag} ${given} is not a number from 1 to ${NUMBER_MAX}`);
  return value;
}

async function main(signal: AbortSignal): Promise<void> {
  const [text, flag] = [{ type: "string" }, { type: "boolean" }] as const;
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { seconds: text, top: text, average: flag, json: flag, quick: flag, help: flag },
  });
  const list = prose(profiledRows.map(({ name, title }) => [name, title]));
  if (values.help) return print(`${USAGE}\n\n${list}`);
  const wanted = positionals.join(" ");
  const row = profiledRows.find(({ name }) => name === wanted);
  if (row === undefined) {
    throw new Error(`${wanted === "" ? "name a row" : `there is no row ${wanted} to profile`}: ${USAGE}\n\n${list}`);
  }
  const scale = values.quick ? QUICK : FULL;
  const [seconds, sitesMax] = [numberOf("seconds", values.seconds, scale.seconds), numberOf("top", values.top, 10)];
  printMessage(`Running ${row.name}; the profile begins after the warm-up …`);
  const recording = await recordRow(row.command(scale.share), seconds, signal);
  const report = createReport(recording, { sources: new SourceFiles(), average: values.average === true, sitesMax });
  if (values.json) printJson({ row: row.name, ...report });
  else print(formatReport(`${row.name}: ${row.title}`, report));
}

const interruption = new AbortController();
for (const name of ["SIGINT", "SIGTERM"]) process.once(name, () => interruption.abort());
try {
  await main(interruption.signal);
} catch (thrown) {
  process.stderr.write(`${interruption.signal.aborted ? "interrupted" : thrown instanceof Error ? thrown.message : String(thrown)}\n`);
  process.exitCode = 1;
}
