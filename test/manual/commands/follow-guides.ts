/** The command `npm run suite packages manual`. The README of this folder describes it. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join, resolve } from "node:path";
import { readCommandLine } from "../../../scripts/lib/command-line.ts";
import { attempt, lacks, run } from "../../deploy/artefacts/tools.ts";
import { manifest } from "../../support/packed-files.ts";
import { withoutCloud } from "../../support/without-cloud.ts";
import { GUIDES } from "./guides.ts";
import type { Guide } from "./steps.ts";

const NAMESPACES = ["--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"];
const PROGRAM = join(import.meta.dirname, "follow-page-program.ts");
/** Most pages spend much of their time waiting for brokers. */
const PAGES_AT_ONCE = 2;

const USAGE = `npm run suite packages manual -- [--keep] [PAGE…]

Runs the shell commands of the README and the guides. PAGE is a part of a page's path, such as operate/backup.
With --keep, keeps the folder of each page, which has the output of every command in transcript.txt.`;

interface Selection {
  /** Follows only the pages whose path contains one of these, if there are any. */
  readonly parts: readonly string[];
  readonly keepsFolders: boolean;
}

const { values, positionals } = readCommandLine(USAGE, {
  allowPositionals: true,
  options: { keep: { type: "boolean" } },
});
process.exitCode = (await followGuides({ parts: positionals, keepsFolders: values.keep === true })) ? 0 : 1;

/** Follows the pages and prints the report. Returns false if one of them has failed. */
async function followGuides({ parts, keepsFolders }: Selection): Promise<boolean> {
  const unknown = parts.find((part) => !GUIDES.some(({ page }) => page.includes(part)));
  if (unknown !== undefined) {
    console.error(`no page with commands has ${unknown} in its path`);
    return false;
  }
  const obstacle = await findObstacle();
  if (obstacle !== false) {
    console.log(`skipped: the commands of all guides (${obstacle})`);
    return true;
  }
  const folder = mkdtempSync(join(tmpdir(), "quire-manual-"));
  const stop = new AbortController();
  process.on("exit", () => {
    stop.abort();
    if (keepsFolders) console.log(`transcripts: ${folder}`);
    else rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  });
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit(130));
  await installPackage(join(folder, "global"));

  const waiting = GUIDES.filter(({ page }) => parts.length === 0 || parts.some((part) => page.includes(part)));
  const pages = { passed: [] as string[], skipped: [] as string[], failed: [] as string[] };
  const work = async (): Promise<void> => {
    for (let guide = waiting.shift(); guide !== undefined; guide = waiting.shift())
      pages[await follow(guide, folder, stop.signal)].push(guide.page);
  };
  await Promise.all(Array.from({ length: PAGES_AT_ONCE }, work));
  console.log(`\npages: ${pages.passed.length} passed, ${pages.skipped.length} skipped, ${pages.failed.length} failed`);
  for (const page of pages.failed) console.log(`failed: npm run suite packages manual -- --keep ${page}`);
  return pages.failed.length === 0;
}

async function findObstacle(): Promise<string | false> {
  if (process.platform !== "linux" || process.getuid?.() !== 0) return "needs Linux and root, for namespaces";
  const missing = lacks("unshare", "ip", "mount", "bash", "jq");
  if (missing !== false) return missing;
  const { code, output } = await attempt(["unshare", ...NAMESPACES, "ip", "link", "set", "lo", "up"]);
  return code !== 0 && `this machine does not allow namespaces: ${output.trim()}`;
}

/**
 * Unpacks the tarball where `npm install --global` would put it with this prefix. Its dependencies are those of the
 * clone, so no registry is needed.
 */
async function installPackage(prefix: string): Promise<void> {
  const target = join(prefix, "lib/node_modules/quiremq");
  for (const folder of [target, join(prefix, "bin")]) mkdirSync(folder, { recursive: true });
  const env = { npm_config_cache: join(prefix, "cache"), npm_config_update_notifier: "false" };
  const tarball = await run(["npm", "pack", "--silent", "--ignore-scripts", "--pack-destination", prefix], { env });
  await run(["tar", "--extract", "--file", join(prefix, tarball.trim()), "--strip-components=1"], { cwd: target });
  symlinkSync(resolve("node_modules"), join(target, "node_modules"));
  chmodSync(join(target, manifest.bin.quire), 0o755);
  symlinkSync(join(target, manifest.bin.quire), join(prefix, "bin/quire"));
}

/** The processes, mounts and addresses of a page end with its namespaces. */
async function follow(guide: Guide, root: string, signal: AbortSignal): Promise<"passed" | "skipped" | "failed"> {
  const obstacle = lacks(...(guide.needs ?? [])) || (guide.prepare?.() ?? false);
  if (obstacle !== false) {
    console.log(`\nskipped: ${guide.page} (${obstacle})`);
    return "skipped";
  }
  const folder = join(root, guide.page.replace(/\.md$/, "").replaceAll("/", "-"));
  mkdirSync(join(folder, "tmp"), { recursive: true });
  // No other variable is passed on, because it might name a real cluster or hold a credential.
  const env = withoutCloud({
    PATH: [join(root, "global/bin"), process.env["PATH"]].join(delimiter),
    HOME: folder,
    TMPDIR: join(folder, "tmp"),
    npm_config_prefix: join(root, "global"),
    npm_config_offline: "true",
    npm_config_update_notifier: "false",
  });
  const startMs = performance.now();
  const child = spawn("unshare", [...NAMESPACES, process.execPath, PROGRAM, guide.page, folder], {
    env,
    stdio: ["ignore", "pipe", "pipe"],
    signal,
    killSignal: "SIGKILL",
  });
  let report = "";
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding("utf8").on("data", (text: string) => (report += text));
  const [code] = await once(child, "close");
  console.log(`\n${guide.page} (${Math.round((performance.now() - startMs) / 1_000)} s)\n${report.trimEnd()}`);
  return code === 0 ? "passed" : "failed";
}
