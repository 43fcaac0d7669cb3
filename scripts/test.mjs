// `npm test -- [--all | part of a path …]`: runs all tests, or those whose path contains one of the parts. Without
// arguments, it leaves out the system tests: their real clusters take longer than all other tests together, and the
// command must end within ten minutes on two cores. The output is that of a single run.
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { compose } from "node:stream";
import { run } from "node:test";
import { spec } from "node:test/reporters";
import { readCommandLine } from "./lib/command-line.mjs";
import { root } from "./lib/project.mjs";

const MINUTE_MS = 60_000;
const SUMMARY = /^(tests|suites|pass|fail|cancelled|skipped|todo|duration_ms) ([\d.]+)$/;
const USAGE = "npm test -- [--all | PART_OF_A_PATH …]\n\nRuns the tests. Without arguments, leaves out test/system.";

const { values, positionals: parts } = readCommandLine(USAGE, { allowPositionals: true, options: { all: { type: "boolean" } } });
const hasSystem = values.all || parts.length > 0;
await import("./build.mjs");
const isSystem = (file) => file.startsWith("system/");
/** The path of the source file, which a user types. */
const sourceOf = (file) => `test/${file.replaceAll("\\", "/").replace(/\.js$/, ".ts")}`;
const compiled = join(root, "dist", "test");
const files = readdirSync(compiled, { recursive: true, encoding: "utf8" })
  .filter((file) => file.endsWith(".test.js") && (parts.length === 0 || parts.some((part) => sourceOf(file).includes(part))))
  .filter((file) => hasSystem || !isSystem(file))
  .sort();
if (files.length === 0) {
  console.error(parts.length === 0 ? "there are no tests" : `no path of a test contains ${parts.join(" or ")}`);
  process.exit(1);
}

// The profiles of the person who runs the tests may name a real cluster.
process.env.XDG_CONFIG_HOME = join(root, "dist", "test-config");
delete process.env.QUIRE_PROFILE;
// The tests trust only their own certificates, and Node would parse these in each of their processes, for about 100 ms.
delete process.env.NODE_EXTRA_CA_CERTS;

compose(events(), new spec()).pipe(process.stdout);

/** The events of both phases. The summaries are added up to one. */
async function* events() {
  const sums = new Map();
  const phases = [
    // Many of these tests wait for timers, so two files at a time would leave the cores partly idle.
    { chosen: files.filter((file) => !isSystem(file)), concurrency: 3, timeout: 5 * MINUTE_MS },
    { chosen: files.filter(isSystem), concurrency: 2, timeout: 20 * MINUTE_MS },
  ];
  for (const { chosen, concurrency, timeout } of phases) {
    if (chosen.length === 0) continue;
    for await (const event of run({ files: chosen.map((file) => join(compiled, file)), concurrency, timeout })) {
      if (event.type === "test:fail" && event.data.todo === undefined) process.exitCode = 1;
      const summary = event.type === "test:diagnostic" && event.data.nesting === 0 ? SUMMARY.exec(event.data.message) : null;
      if (summary === null) yield event;
      else sums.set(summary[1], (sums.get(summary[1]) ?? 0) + Number(summary[2]));
    }
  }
  if (!hasSystem) yield diagnostic("test/system was left out; `npm test -- --all` includes it, as CI does");
  for (const [name, sum] of sums) yield diagnostic(`${name} ${sum}`);
}

/** @param {string} message */
function diagnostic(message) {
  return { type: "test:diagnostic", data: { nesting: 0, message } };
}
