/** The command `npm run test:kafka`. The README of this folder describes it. */
import { spawn } from "node:child_process";
import { once } from "node:events";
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
    only: { type: "array", requiresArg: true, choices: ALL, default: ALL, describe: "Run only these suites" },
    install: { type: "boolean", default: false, describe: "Download missing clients into the user's cache folder" },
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

const rows: string[] = [];
for (const suite of args.only as Suite[]) {
  const [name, file] = SUITES[suite];
  const client: Installation = CLIENTS[name];
  if (args.install) await client.install().catch((error: Error) => console.error(error.message));
  const obstacle = client.lacks();
  const version = obstacle === false ? await client.version() : "";
  console.log(`\n${suite} ${version}`);
  rows.push(`${suite.padEnd(14)}${version.padEnd(26)}${obstacle === false ? await check(file, client) : `skipped: ${obstacle}`}`);
}
console.log(`\n${rows.join("\n")}`);

async function check(file: string, client: Installation): Promise<string> {
  const startMs = performance.now();
  const flags = ["--test-reporter=spec", ...(args.match === undefined ? [] : [`--test-name-pattern=${args.match}`])];
  const env = { ...process.env, CLIENT_FOLDER: client.folder, KEEP_LOGS: String(args.keep) };
  const program = fileURLToPath(new URL(`check-${file}.js`, import.meta.url));
  const [code] = await once(spawn(process.execPath, [...flags, program], { stdio: "inherit", env, signal: stop.signal }), "exit");
  if (code !== 0) process.exitCode = 1;
  return `${code === 0 ? "passed" : "FAILED"} in ${Math.round((performance.now() - startMs) / 1_000)} s`;
}
