/** The command `npm run suite faults brokers`. The README of this folder describes it. */
import { spawn, spawnSync } from "node:child_process";
import { appendFileSync, copyFileSync, existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Readable, Writable } from "node:stream";
import yargs from "yargs";
import { hideBin } from "yargs/helpers";
import { ALL_FAULTS, isSelected } from "./possible-faults.ts";
import { KILL_LOOPS, MACHINES, REPLACEMENT, type RunOptions, SICK_BROKER } from "./run-options.ts";

const PREFIX = "quire-faults-";
const NAMESPACES = ["--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"];
const STARVED_PATIENCE = 10;
const REPORT = "report.txt";
const TOOLS = ["unshare", "nsenter", "ip", "mount", "umount", "mkfs.ext4", "fsck.ext4", "fallocate", "dd", "env"];

const args = await yargs(hideBin(process.argv))
  .locale("en")
  .usage(
    "npm run suite faults brokers -- [options]\n\nStarts real brokers and injects faults. Without --minutes, injects each fault once, in about fifteen minutes.",
  )
  .options({
    minutes: {
      type: "number",
      requiresArg: true,
      describe: "Inject random faults for this time; with --only, also run each selected kill loop for this time",
    },
    seed: { type: "number", requiresArg: true, default: 1, describe: "Chooses faults, brokers and damage" },
    brokers: { type: "number", requiresArg: true, default: 5, choices: [3, 4, 5], describe: "The number of brokers" },
    only: {
      type: "string",
      requiresArg: true,
      defaultDescription: 'all; with --starved, "paused"',
      describe:
        'Only faults and kill loops with this in their name, such as "power" or "kill loop". "sick broker" runs all five protocols',
    },
    "kill-loops": {
      type: "boolean",
      default: true,
      describe: "Run the kill loops, which need no root; --no-kill-loops leaves them out",
    },
    patience: {
      type: "number",
      requiresArg: true,
      defaultDescription: `1; with --starved, ${STARVED_PATIENCE}`,
      describe: "For a slow machine: multiply time limits by this, and divide the load during recoveries",
    },
    starved: {
      type: "boolean",
      default: false,
      describe: "Run beside heavy CPU and disk load, and list every stall with the events around it",
    },
    "stop-at-failure": { type: "boolean", default: false, describe: "Stop after the first fault with a problem" },
    keep: { type: "boolean", default: false, describe: "Keep the brokers' logs and the images of their disks" },
  })
  .strict()
  .parseAsync();
const { only = args.starved ? "paused" : "", patience = args.starved ? STARVED_PATIENCE : 1 } = args;

if (process.platform === "linux") removeLeftovers();
process.exitCode = await runAll();

/** Returns why faults in namespaces are not possible on this machine; undefined if they are. */
function findObstacle(): string | undefined {
  if (process.platform !== "linux") return "needs Linux, for namespaces and loop devices";
  if (process.getuid?.() !== 0) return "needs root, for namespaces and loop devices";
  const tool = TOOLS.find(
    (name) => !(process.env["PATH"] ?? "").split(":").some((folder) => existsSync(join(folder, name))),
  );
  if (tool !== undefined) return `needs ${tool}`;
  const probe = spawnSync(
    "unshare",
    [
      ...NAMESPACES,
      "sh",
      "-c",
      "ip link add quire-probe type bridge && ip link add quire-one type veth peer name quire-other",
    ],
    { encoding: "utf8" },
  );
  if (probe.status !== 0)
    return `this machine does not allow namespaces, bridges or veth pairs: ${probe.stderr.trim()}`;
  return undefined;
}

/** Runs the selected tests and returns the exit code. */
async function runAll(): Promise<number> {
  const { minutes, killLoops, starved } = args;
  const loops =
    killLoops && !starved && (minutes === undefined || only !== "") && KILL_LOOPS.some((name) => name.includes(only));
  const replaces = !starved && minutes === undefined && REPLACEMENT.includes(only);
  const runsMachines = !starved && minutes === undefined && MACHINES.includes(only) && process.platform !== "win32";
  const sickens = only === "" ? !starved && minutes === undefined : only.startsWith(SICK_BROKER);
  const injects =
    only === "" ||
    (!sickens && ((!replaces && !loops && !runsMachines) || ALL_FAULTS.some(({ name }) => isSelected(name, only))));
  const obstacle = injects || replaces || sickens ? findObstacle() : undefined;
  if (obstacle !== undefined) console.log(`skipped: all faults but the machines and the kill loops (${obstacle})`);
  const inNamespaces = ["unshare", ...NAMESPACES];
  let code = 0;
  if (injects && obstacle === undefined) code = await run("namespaced-run.ts", inNamespaces);
  if (sickens && obstacle === undefined && code === 0) code = await run("sick-run.ts", inNamespaces);
  if (replaces && obstacle === undefined && code === 0) code = await run("replacement-run.ts", inNamespaces);
  if (runsMachines && code === 0) code = await run("machines-run.ts", []);
  if (!loops || code !== 0) return code;
  if (process.platform !== "win32") return await run("kill-loops/kill-loop-run.ts", []);
  console.log("skipped: the kill loops (Windows cannot pause a process with a signal)");
  return 0;
}

/** Runs a program of this folder, and returns its exit code. @param launcher the command that precedes Node's */
async function run(program: string, launcher: readonly string[]): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), `${PREFIX}${process.pid}-`));
  const { brokers, seed, minutes, stopAtFailure, starved: isStarved } = args;
  const options: RunOptions = { folder, brokers, seed, minutes, only, stopAtFailure, patience, isStarved };
  // Detached, because Ctrl-C in a terminal would end the brokers one by one. A message stops the run, and so does the
  // closed channel after the death of this process.
  const [command = "", ...rest] = [
    ...launcher,
    process.execPath,
    join(import.meta.dirname, program),
    JSON.stringify(options),
  ];
  const child = spawn(command, rest, {
    stdio: ["ignore", "pipe", "pipe", "ipc"],
    detached: true,
    env: { ...process.env, TMPDIR: folder },
  });
  const outputs = Promise.all([copy(child.stdout, process.stdout, folder), copy(child.stderr, process.stderr, folder)]);
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
    process.on(signal, () => child.connected && child.send("stop"));
  const code = await new Promise<number>((resolve) => {
    child.once("exit", (status) => resolve(status ?? 1));
    child.once("error", () => resolve(1));
  });
  killGroup(child.pid);
  await outputs;
  if (code !== 0 || isStarved) console.error(`report and logs: ${keepReport(folder)}`);
  if (args.keep) console.error(`logs and disk images: ${folder}`);
  else rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  return code;
}

/** Passes the output of a run on, and adds it to the report in its folder. */
async function copy(from: Readable | null, to: Writable, folder: string): Promise<void> {
  for await (const chunk of from ?? []) {
    appendFileSync(join(folder, REPORT), chunk);
    to.write(chunk);
  }
}

/** Copies the report and the brokers' logs to a new folder, which no later run removes. Returns that folder. */
function keepReport(folder: string): string {
  const kept = mkdtempSync(join(tmpdir(), "quire-fault-report-"));
  for (const name of readdirSync(folder).filter((each) => each === REPORT || /^(broker-\d+|clients)\.log$/.test(each)))
    copyFileSync(join(folder, name), join(kept, name));
  return kept;
}

/** Kills the processes that a run without namespaces has left after an error. */
function killGroup(pid: number | undefined): void {
  try {
    if (pid !== undefined) process.kill(-pid, "SIGKILL");
  } catch (thrown) {
    if ((thrown as NodeJS.ErrnoException).code !== "ESRCH") throw thrown;
  }
}

/** Removes the folders of killed runs, but keeps their reports. Their mounts and networks ended with them. */
function removeLeftovers(): void {
  for (const name of readdirSync(tmpdir())) {
    const pid = name.startsWith(PREFIX) ? /^(\d+)-/.exec(name.slice(PREFIX.length))?.[1] : undefined;
    if (pid === undefined || existsSync(`/proc/${pid}`)) continue;
    console.error(`report and logs of an earlier run: ${keepReport(join(tmpdir(), name))}`);
    rmSync(join(tmpdir(), name), { recursive: true, force: true });
  }
}
