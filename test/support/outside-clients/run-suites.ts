/** The commands that run real clients of a protocol. test/kafka-clients/README.md describes their options. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import yargs from "yargs";
import { hideBin } from "yargs/helpers";
import type { Installation } from "./installation.ts";

/**
 * The client of each suite, and the name of its file `check-NAME.ts`. The function is called just before the suite
 * runs, and returns further environment variables for it.
 */
type Suites = Readonly<Record<string, readonly [Installation, string, (() => Promise<NodeJS.ProcessEnv>)?]>>;

interface Outcome {
  readonly verdict: "passed" | "FAILED" | "skipped";
  readonly detail: string;
}

const parseOptions = (protocol: string, suites: readonly string[]) =>
  yargs(hideBin(process.argv))
    .locale("en")
    .usage(
      `npm run suite clients ${protocol.toLowerCase()} -- [options]\n\nRuns real ${protocol} clients against a cluster whose brokers are killed.`,
    )
    .options({
      only: {
        type: "array",
        requiresArg: true,
        choices: suites,
        describe: "Run only these suites, and fail if one cannot run",
      },
      install: { type: "boolean", default: false, describe: "Download missing clients into the user's cache folder" },
      "allow-missing": {
        type: "boolean",
        default: false,
        describe: "Skip a client that is missing or cannot be installed, also with --only",
      },
      match: {
        type: "string",
        requiresArg: true,
        describe: "Run only the tests whose name matches this regular expression",
      },
      keep: { type: "boolean", default: false, describe: "Keep the logs of brokers and clients" },
    })
    .strict()
    .parseAsync();

type Options = Awaited<ReturnType<typeof parseOptions>>;

/** @param besideUrl a file in the folder of the suites */
export async function runSuites(protocol: string, besideUrl: string, suites: Suites): Promise<void> {
  const args = await parseOptions(protocol, Object.keys(suites));
  const stop = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    process.on(signal, () => {
      stop.abort();
      process.exit(130);
    });
  }

  const reportFolder = mkdtempSync(join(tmpdir(), "quire-clients-report-"));
  process.once("exit", () => rmSync(reportFolder, { recursive: true, force: true }));

  const rows: (Outcome & { readonly title: string })[] = [];
  for (const suite of args.only ?? Object.keys(suites)) {
    const [client, file, variables] = suites[suite] ?? assert.fail(`there is no suite ${suite}`);
    const run = {
      program: fileURLToPath(new URL(`check-${file}.ts`, besideUrl)),
      report: join(reportFolder, "report.tap"),
      signal: stop.signal,
      variables,
    };
    const obstacle = await prepare(client, args);
    const version = obstacle === undefined ? await client.version() : "";
    console.log(`\n${suite} ${version}`);
    rows.push({ title: `${suite.padEnd(14)}${version.padEnd(26)}`, ...(obstacle ?? (await check(client, args, run))) });
  }
  console.log(`\n${rows.map(({ title, verdict, detail }) => `${title}${verdict}: ${detail}`).join("\n")}`);
  const matchesNothing = args.match !== undefined && rows.every(({ verdict }) => verdict === "skipped");
  if (matchesNothing) console.log("FAILED: no test has run");
  if (matchesNothing || rows.some(({ verdict }) => verdict === "FAILED")) process.exitCode = 1;
}

/** Installs the client if that is wanted. Returns undefined if it can run. */
async function prepare(client: Installation, args: Options): Promise<Outcome | undefined> {
  try {
    if (args.install) await client.install();
  } catch (error) {
    console.error(String(error));
    return { verdict: args.allowMissing ? "skipped" : "FAILED", detail: "the installation failed" };
  }
  const detail = client.lacks();
  return detail === false
    ? undefined
    : { verdict: args.allowMissing || args.only === undefined ? "skipped" : "FAILED", detail };
}

async function check(
  client: Installation,
  args: Options,
  {
    program,
    report,
    signal,
    variables,
  }: { program: string; report: string; signal: AbortSignal; variables: Suites[string][2] },
): Promise<Outcome> {
  const startMs = performance.now();
  // The exit code is also 0 if no test has run, so a second report gives their number.
  const reporters = [
    "--test-reporter=spec",
    "--test-reporter-destination=stdout",
    "--test-reporter=tap",
    `--test-reporter-destination=${report}`,
  ];
  const flags = [...reporters, ...(args.match === undefined ? [] : [`--test-name-pattern=${args.match}`])];
  const env = { ...process.env, ...(await variables?.()), CLIENT_FOLDER: client.folder, KEEP_LOGS: String(args.keep) };
  const [code] = await once(spawn(process.execPath, [...flags, program], { stdio: "inherit", env, signal }), "exit");
  const detail = `${Math.round((performance.now() - startMs) / 1_000)} s`;
  if (code !== 0) return { verdict: "FAILED", detail };
  if (/^# pass [1-9]/m.test(readFileSync(report, "utf8"))) return { verdict: "passed", detail };
  return {
    verdict: args.only === undefined && args.match !== undefined ? "skipped" : "FAILED",
    detail: "no test has run",
  };
}
