/** The command `npm run suite faults tiers`. The README of this folder describes it. */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import yargs from "yargs";
import { hideBin } from "yargs/helpers";
import { MIB } from "../../src/base/limits.ts";
import { interruption } from "../../src/cli/command-line/signals.ts";
import { missingS3Server, S3_SERVERS, type S3ServerName } from "../support/s3-server.ts";
import type { LedgerRun } from "./ledger-program.ts";

const NAMESPACES = ["--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"];
const PROGRAM = join(import.meta.dirname, "ledger-program.ts");
/** Room for the databases, the reserve and two segments of each partition. */
const DISK_MIB_MIN = 24;

const args = await yargs(hideBin(process.argv))
  .locale("en")
  .usage(
    "npm run suite faults tiers -- [options]\n\nWrites twenty times a broker's disk to each S3 server while processes are killed, and reads it back.",
  )
  .options({
    only: { choices: S3_SERVERS, requiresArg: true, describe: "Only this server" },
    "disk-mib": {
      type: "number",
      requiresArg: true,
      default: DISK_MIB_MIN,
      describe: "The size of each broker's disk, which is in memory",
    },
    keep: { type: "boolean", default: false, describe: "Keep the brokers' log also after a success" },
  })
  .check(
    ({ "disk-mib": size }) =>
      (Number.isInteger(size) && size >= DISK_MIB_MIN) ||
      `--disk-mib ${size} is not an integer of at least ${DISK_MIB_MIN}`,
  )
  .strict()
  .parseAsync();
const signal = interruption();

function missingNamespaces(): string | undefined {
  const { status, error, stderr } = spawnSync("unshare", [
    ...NAMESPACES,
    "sh",
    "-c",
    'ip link set lo up && mount -t tmpfs tmpfs "$0"',
    tmpdir(),
  ]);
  return status === 0 ? undefined : `needs Linux, root, unshare and ip: ${error?.message ?? stderr.toString().trim()}`;
}

async function run(server: S3ServerName): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "quire-tiers-"));
  const options: LedgerRun = { server, folder, diskBytes: args.diskMib * MIB };
  // Detached, because Ctrl-C would end the brokers one by one. The closed channel ends the run instead.
  const child = spawn(
    "unshare",
    [...NAMESPACES, process.execPath, "--enable-source-maps", PROGRAM, JSON.stringify(options)],
    {
      stdio: ["ignore", "inherit", "inherit", "ipc"],
      detached: true,
      env: { PATH: process.env["PATH"], HOME: folder, TMPDIR: folder },
    },
  );
  signal.addEventListener("abort", () => child.connected && child.disconnect());
  const [code] = await once(child, "exit");
  if (code !== 0) process.exitCode ??= 1;
  if (args.keep || (code !== 0 && !signal.aborted)) console.log(`the brokers' log: ${join(folder, "brokers.log")}`);
  else rmSync(folder, { recursive: true, force: true });
}

for (const server of args.only === undefined ? S3_SERVERS : [args.only]) {
  if (signal.aborted) break;
  const missing = missingS3Server(server) ?? missingNamespaces();
  if (missing === undefined) await run(server);
  else console.log(`skipped: ${server}: ${missing}`);
}
