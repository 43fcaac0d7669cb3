/** The command `npm run test:kafka`. The README of this folder describes it. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import yargs from "yargs";
import { hideBin } from "yargs/helpers";
import { CLIENTS, type Installation } from "./installations.js";

/** The client of each suite, and the name of its file `check-NAME.ts`. */
const SUITES = {
  "java-3.9": ["java-3.9", "java"],
  "java-4.4": ["java-4.4", "java"],
  streams: ["java-4.4", "streams"],
  connect: ["java-3.9", "connect"],
  mirror: ["java-4.4", "mirror"],
  python: ["python", "python"],
  kcat: ["kcat", "kcat"],
  "franz-go": ["franz-go", "franz-go"],
  sarama: ["sarama", "sarama"],
  kafkajs: ["kafkajs", "kafkajs"],
  platformatic: ["platformatic", "platformatic"],
} as const satisfies Record<string, readonly [keyof typeof CLIENTS, string]>;
type Suite = keyof typeof SUITES;
const ALL = Object.keys(SUITES) as Suite[];

const args = await yargs(hideBin(process.argv))
  .locale("en")
  .usage("npm run test:kafka -- [options]\n\nRuns real Kafka clients against a cluster whose brokers are killed.")
  .options({
    only: { type: "array", requiresArg: true, choices: ALL, describe: "Run only these suites, and fail if one cannot run" },
    install: { type: "boolean", default: false, describe: "Download missing clients into the user's cache folder" },
    "allow-missing": { type: "boolean", default: false, describe: "Skip a client that is missing or cannot be installed, also with --only" },
    match: { type: "string", requiresArg: true, describe: "Run only the tests whose name matches this regular expression" },
    keep: { type: "boolean", default: false, describe: "Keep the logs of brokers and clients" },
  })
  .strict()
  .parseAsync();

const stop = new AbortController();
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
  process.on(signal, () => {
    stop.abort();
    process.exit(130);
  });
}

const reportFolder = mkdtempSync(join(tmpdir(), "quire-kafka-report-"));
process.once("exit", () => rmSync(reportFolder, { recursive: true, force: true }));

interface Outcome {
  readonly verdict: "passed" | "FAILED" | "skipped";
  readonly detail: string;
}

const rows: (Outcome & { readonly title: string })[] = [];
for (const suite of (args.only ?? ALL) as Suite[]) {
  const [name, file] = SUITES[suite];
  const client: Installation = CLIENTS[name];
  const obstacle = await prepare(client);
  const version = obstacle === undefined ? await client.version() : "";
  console.log(`\n${suite} ${version}`);
  rows.push({ title: `${suite.padEnd(14)}${version.padEnd(26)}`, ...(obstacle ?? (await check(file, client))) });
}
console.log(`\n${rows.map(({ title, verdict, detail }) => `${title}${verdict}: ${detail}`).join("\n")}`);
const matchesNothing = args.match !== undefined && rows.every(({ verdict }) => verdict === "skipped");
if (matchesNothing) console.log("FAILED: no test has run");
if (matchesNothing || rows.some(({ verdict }) => verdict === "FAILED")) process.exitCode = 1;

/** Installs the client if that is wanted. Returns undefined if it can run. */
async function prepare(client: Installation): Promise<Outcome | undefined> {
  try {
    if (args.install) await client.install();
  } catch (error) {
    console.error(String(error));
    return { verdict: args.allowMissing ? "skipped" : "FAILED", detail: "the installation failed" };
  }
  const detail = client.lacks();
  return detail === false ? undefined : { verdict: args.allowMissing || args.only === undefined ? "skipped" : "FAILED", detail };
}

async function check(file: string, client: Installation): Promise<Outcome> {
  const startMs = performance.now();
  // The exit code is also 0 if no test has run, so a second report gives their number.
  const report = join(reportFolder, "report.tap");
  const reporters = ["--test-reporter=spec", "--test-reporter-destination=stdout", "--test-reporter=tap", `--test-reporter-destination=${report}`];
  const flags = [...reporters, ...(args.match === undefined ? [] : [`--test-name-pattern=${args.match}`])];
  const env = { ...process.env, CLIENT_FOLDER: client.folder, KEEP_LOGS: String(args.keep) };
  const program = fileURLToPath(new URL(`check-${file}.js`, import.meta.url));
  const [code] = await once(spawn(process.execPath, [...flags, program], { stdio: "inherit", env, signal: stop.signal }), "exit");
  const detail = `${Math.round((performance.now() - startMs) / 1_000)} s`;
  if (code !== 0) return { verdict: "FAILED", detail };
  if (/^# pass [1-9]/m.test(readFileSync(report, "utf8"))) return { verdict: "passed", detail };
  return { verdict: args.only === undefined && args.match !== undefined ? "skipped" : "FAILED", detail: "no test has run" };
}
