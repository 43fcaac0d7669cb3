// Functions for all scripts. They are in JavaScript and use no packages, because they run before dependencies are
// installed, and must be able to refuse an older Node.
import { execFile, spawnSync } from "node:child_process";
import { existsSync, readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";

export const root = dirname(dirname(dirname(import.meta.filename)));

export const readManifest = () => JSON.parse(readFileSync(join(root, "package.json"), "utf8"));

const IS_WINDOWS = process.platform === "win32";
const OUTPUT_BYTES_MAX = 64 * 1024 * 1024;

/**
 * Runs a command in the project's folder, and ends this process if it fails. With `quiet`, output is shown only in that
 * case.
 * @param {string} command
 * @param {readonly string[]} args
 * @param {{ quiet?: boolean, doing?: string }} [options]
 */
export function run(command, args, { quiet = false, doing = [command, ...args].join(" ") } = {}) {
  // On Windows, npm is a command file, which needs a shell.
  const shell = IS_WINDOWS && command === "npm";
  const result = spawnSync(shell ? [command, ...args.map((arg) => `"${arg}"`)].join(" ") : command, shell ? [] : args, {
    cwd: root,
    encoding: "utf8",
    stdio: quiet ? ["ignore", "pipe", "pipe"] : "inherit",
    maxBuffer: OUTPUT_BYTES_MAX,
    shell,
  });
  if (result.status === 0) return;
  if (quiet) process.stderr.write(`${result.stdout ?? ""}${result.stderr ?? ""}`);
  console.error(`failed: ${doing}${result.error ? ` (${result.error.message})` : ""}`);
  process.exit(result.status ?? 1);
}

/**
 * Runs a command in the project's folder while other work continues. Rejects with its output if it fails.
 * @param {string} command
 * @param {readonly string[]} args
 * @param {string} [doing]
 * @returns {Promise<string>} its standard output
 */
export function start(command, args, doing = [command, ...args].join(" ")) {
  return new Promise((resolve, reject) => {
    execFile(command, args, { cwd: root, maxBuffer: OUTPUT_BYTES_MAX }, (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else reject(new Error(`${stdout}${stderr}failed: ${doing} (${error.signal ?? error.code})`));
    });
  });
}

/**
 * Like `start`, for a program of an installed package.
 * @param {string} name
 * @param {readonly string[]} args
 */
export function startTool(name, args) {
  const doing = [name, ...args].join(" ");
  // On Windows, `.bin` contains command files. Their shell would split arguments at spaces, and expand `%`.
  return IS_WINDOWS
    ? start(process.execPath, [scriptOf(name), ...args], doing)
    : start(join(root, "node_modules", ".bin", name), args, doing);
}

/**
 * Returns the JavaScript file of a program of an installed package.
 * @param {string} name
 */
function scriptOf(name) {
  const { packages } = JSON.parse(readFileSync(join(root, "package-lock.json"), "utf8"));
  for (const [folder, { bin }] of Object.entries(packages)) {
    if (bin?.[name] !== undefined && folder.lastIndexOf("node_modules") === 0) return join(root, folder, bin[name]);
  }
  throw new Error(`no package in package-lock.json has the program ${name}`);
}

/** Ends the process if this Node is older than package.json allows. */
export function requireNode() {
  const major = Number(readManifest().engines.node.replace(">=", ""));
  if (Number.parseInt(process.versions.node, 10) >= major) return;
  console.error(`Quire needs Node ${major} or later; this is Node ${process.versions.node}`);
  process.exit(1);
}

/** Installs the dependencies in the lockfile, unless that was done after its last change. */
export function ensureInstalled() {
  const lockfile = join(root, "package-lock.json");
  const installed = join(root, "node_modules", ".package-lock.json");
  if (existsSync(installed) && statSync(installed).mtimeMs >= statSync(lockfile).mtimeMs) return;
  console.error("Installing dependencies (once) …");
  // If npm has started this script, the same npm is used. Its path is a JavaScript file, which needs no shell.
  const npm = process.env.npm_execpath;
  // Without install scripts: no dependency needs one, and that of the project would build it again.
  const args = ["ci", "--include=dev", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"];
  if (npm?.endsWith(".js")) run(process.execPath, [npm, ...args], { quiet: true, doing: "npm ci" });
  else run("npm", args, { quiet: true });
}
