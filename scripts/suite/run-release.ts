/** `npm run suite -- --release`: runs what has no result for the source yet, and records each result at once. */
import { execFileSync, spawn } from "node:child_process";
import { hash } from "node:crypto";
import { once } from "node:events";
import { appendFileSync, createWriteStream, existsSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import {
  commandOf,
  haveAllPassed,
  isDue,
  isSkip,
  type Result,
  type Run,
  resultsTable,
  titleOf,
  type Version,
} from "./release-run.ts";

const FOLDER = join("dist", "suites");
const RESULTS = join(FOLDER, "results.jsonl");
const SOURCE = ["src", "proto", "python", "deploy", "scripts/build", "Dockerfile", "package.json", "package-lock.json"];
/** Texts and tests in those folders. */
const NOT_SOURCE = /\/README\.md$|\tpython\/tests\//;

const git = (...args: string[]): string => execFileSync("git", args, { encoding: "utf8" }).trim();

/** Returns undefined if the files differ from the commit. */
function currentVersion(): Version | undefined {
  if (git("status", "--porcelain") !== "") return undefined;
  const files = git("ls-tree", "-r", "HEAD", ...SOURCE)
    .split("\n")
    .filter((file) => !NOT_SOURCE.test(file));
  return { commit: git("rev-parse", "--short=9", "HEAD"), source: hash("sha256", files.join("\n")).slice(0, 16) };
}

function readResults(): Result[] {
  if (!existsSync(RESULTS)) return [];
  const lines = readFileSync(RESULTS, "utf8").split("\n");
  return lines.filter((line) => line !== "").map((line) => JSON.parse(line) as Result);
}

/** Returns undefined if a signal has ended the run. */
async function resultOfRunning(run: Run, version: Version): Promise<Result | undefined> {
  const title = titleOf(run);
  const path = join(FOLDER, `${title.replace(/\W+/g, "-")}-${version.commit}.log`);
  console.log(`${new Date().toTimeString().slice(0, 5)}  ${title}, with its output in ${path}`);
  const startMs = performance.now();
  const { args, env } = commandOf(run);
  const child = spawn("bash", args, { env, stdio: ["ignore", "pipe", "pipe"] });
  const log = createWriteStream(path);
  let skips = 0;
  for (const input of [child.stdout, child.stderr]) {
    createInterface({ input }).on("line", (line) => {
      log.write(`${line}\n`);
      if (isSkip(line)) skips += 1;
    });
  }
  const [code, signal] = await once(child, "close");
  await new Promise((resolve) => log.end(resolve));
  if (signal !== null) return undefined;
  return {
    title,
    ...version,
    seconds: Math.round((performance.now() - startMs) / 1_000),
    hasPassed: code === 0,
    skips,
  };
}

/**
 * Runs those of the `chosen` runs that are due, and prints the results of `all`. Returns the exit code, which is 0 if
 * every chosen run has passed.
 */
export async function runRelease({ all, chosen }: Record<"all" | "chosen", readonly Run[]>): Promise<number> {
  const version = currentVersion();
  if (version === undefined) {
    console.error(`a release is tested on a commit; commit or remove these changes:\n${git("status", "--short")}`);
    return 2;
  }
  mkdirSync(FOLDER, { recursive: true });
  for (const run of chosen) {
    if (!isDue(run, readResults(), version)) continue;
    const result = await resultOfRunning(run, version);
    if (result === undefined) break;
    if (currentVersion()?.commit !== version.commit) {
      console.error(`the clone has changed during ${result.title}, so its result does not count`);
      break;
    }
    appendFileSync(RESULTS, `${JSON.stringify(result)}\n`);
  }
  const results = readResults();
  console.log(`\n${resultsTable(all, results, version)}`);
  if (results.some(({ commit, hasPassed }) => commit === version.commit && !hasPassed))
    console.log("\nA failed suite runs again only on another commit. Find its cause in the log, and commit the fix.");
  return haveAllPassed(chosen, results, version) ? 0 : 1;
}
