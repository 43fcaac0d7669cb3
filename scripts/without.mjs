// `npm run test:without -- [PROTOCOL …] [options]`: checks that the project builds and passes its tests without a
// protocol.
import { spawn } from "node:child_process";
import { once } from "node:events";
import {
  cpSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  realpathSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readCommandLine } from "./lib/command-line.mjs";
import { root } from "./lib/project.mjs";

const USAGE = `npm run test:without -- [PROTOCOL …] [--at-once] [--all | --only PART_OF_A_PATH …]

For each protocol, copies the project, deletes the protocol and its tests, builds, checks the types, and runs the other tests.
Without names, does so for amqp, mqtt and rocketmq.

  --at-once  deletes all these protocols from one copy
  --all      also runs the slow tests
  --only     runs only the matching test files, slow or not; can be repeated`;
/** What git, npm, the build and brokers have written. */
const NOT_COPIED = /^(\.git|\.quire|node_modules|coverage|dist.*)$/;

const options = {
  "at-once": { type: "boolean" },
  all: { type: "boolean" },
  only: { type: "string", multiple: true, default: [] },
};
const { values, positionals } = readCommandLine(USAGE, { allowPositionals: true, options });
await import("./build.mjs");
const { REMOVABLE_PROTOCOLS } = await import("../dist/scripts/lint/check-lists.js");
const { removeProtocol } = await import("../dist/scripts/test/remove-protocol.js");

const unknown = positionals.find((name) => !REMOVABLE_PROTOCOLS.includes(name));
if (unknown !== undefined) {
  console.error(`${unknown} cannot be removed; name some of ${REMOVABLE_PROTOCOLS.join(", ")}`);
  process.exit(2);
}
const chosen = positionals.length > 0 ? positionals : REMOVABLE_PROTOCOLS;
const scratch = realpathSync(mkdtempSync(join(tmpdir(), "quire-without-")));
const ended = new AbortController();
process.on("exit", () => {
  ended.abort();
  rmSync(scratch, { recursive: true, force: true, maxRetries: 3 });
});
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => process.exit(1));

for (const protocols of values["at-once"] ? [chosen] : chosen.map((name) => [name])) {
  console.log(`Without ${protocols.join(", ")}:`);
  const project = copyProject(mkdtempSync(join(scratch, "project-")));
  for (const protocol of protocols) removeProtocol(project, protocol);
  if (await passes(project)) continue;
  console.error(`failed without ${protocols.join(", ")}; a test that needs a protocol belongs in test/protocols`);
  process.exitCode = 1;
}

/** @param {string} project */
function copyProject(project) {
  for (const name of readdirSync(root))
    if (!NOT_COPIED.test(name)) cpSync(join(root, name), join(project, name), { recursive: true });
  linkFiles(join(root, "node_modules"), join(project, "node_modules"));
  // With a newer lockfile, the copy would install its dependencies again.
  utimesSync(join(project, "package-lock.json"), 0, 0);
  return project;
}

/**
 * Copies a folder with hard links. Behind a symbolic link, tsc could not name the types of the packages in
 * declarations.
 *
 * @param {string} from
 * @param {string} to
 */
function linkFiles(from, to) {
  mkdirSync(to);
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const [source, target] = [join(from, entry.name), join(to, entry.name)];
    if (entry.isDirectory()) linkFiles(source, target);
    else if (entry.isSymbolicLink()) cpSync(source, target, { verbatimSymlinks: true });
    else linkOrCopy(source, target);
  }
}

/** @param {string} source @param {string} target */
function linkOrCopy(source, target) {
  try {
    linkSync(source, target);
  } catch {
    // The temporary folder is on another disk.
    cpSync(source, target);
  }
}

/** @param {string} project */
async function passes(project) {
  // Examples and benchmarks may use any protocol.
  writeFileSync(
    join(project, "tsconfig-without.json"),
    JSON.stringify({ extends: "./tsconfig.json", include: ["src", "test"] }),
  );
  const tsc = "node_modules/typescript/bin/tsc";
  const steps = [
    ["scripts/build.mjs"],
    [tsc, "--project", "tsconfig-without.json"],
    [tsc, "--project", "src/console/web"],
    ["scripts/test.mjs", ...(values.all ? ["--all"] : []), ...values.only],
  ];
  for (const step of steps) {
    const [status] = await once(
      spawn(process.execPath, step, { cwd: project, stdio: "inherit", signal: ended.signal }),
      "exit",
    );
    if (status !== 0) return false;
  }
  return true;
}
