// `npm run publish-release`: publishes the files that `npm run release` has made.
import { spawnSync } from "node:child_process";
import { existsSync, openSync, readdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { gunzipSync } from "node:zlib";
import { readCommandLine } from "./lib/command-line.ts";
import { readManifest, root } from "./lib/project.mjs";
import { checksumsOf } from "./release/checksums.mjs";
import { PARTS, stepsOf } from "./release/publishing.mjs";
import { outputOf, refuse } from "./release/tools.mjs";

const USAGE = `npm run publish-release -- --registry REGISTRY --downloads PLACE [--dry-run]

Publishes the files of \`npm run release\`. Log in with npm, twine, docker and helm first.

  --registry REGISTRY   receives the image and the chart, such as registry.example/team
  --downloads PLACE     receives all files through scp, such as www.example:/srv/quire
  --dry-run             checks the files and prints the commands, but publishes nothing
  --only PART           only this part, to go on after a failure: ${PARTS.join(", ")}; can be repeated
  --from FOLDER         the files; default: dist/release`;

const { values } = readCommandLine(USAGE, {
  options: {
    registry: { type: "string" },
    downloads: { type: "string" },
    // Before the `--`, npm takes the flag for its own, and passes it on in this variable.
    "dry-run": { type: "boolean", default: process.env.npm_config_dry_run === "true" },
    only: { type: "string", multiple: true, default: PARTS },
    from: { type: "string", default: join(root, "dist", "release") },
  },
});
const { registry, downloads, only, "dry-run": isDryRun } = values;
const cwd = resolve(values.from);
for (const part of only) if (!PARTS.includes(part)) refuse(`there is no part ${part}\n\n${USAGE}`);
if (!registry && (only.includes("image") || only.includes("chart"))) refuse(`--registry is missing\n\n${USAGE}`);
if (!downloads && only.includes("downloads")) refuse(`--downloads is missing\n\n${USAGE}`);

// Everything is checked first, because a published version cannot be replaced.
const sums = join(cwd, "SHA256SUMS");
if (!existsSync(sums)) refuse(`${sums} is missing; make the release with npm run release`);
if (readFileSync(sums, "utf8") !== checksumsOf(cwd))
  refuse(`the files in ${cwd} differ from SHA256SUMS; make the release again with npm run release`);
const { version } = readManifest();
const files = readdirSync(cwd).sort();
const steps = stepsOf({ version, registry, downloads, files }).filter(({ part }) => only.includes(part));
for (const file of [`quire-${version}-source.tar.gz`, ...steps.flatMap((step) => step.files)])
  if (!files.includes(file)) refuse(`${cwd} has no ${file}; make the release of ${version} with npm run release`);
// The version alone does not tell a release from an earlier attempt at it.
const source = gunzipSync(readFileSync(join(cwd, `quire-${version}-source.tar.gz`)));
const made = /comment=([0-9a-f]+)/.exec(source.toString("latin1", 0, 1_024))?.[1];
const head = outputOf("git", "-C", root, "rev-parse", "HEAD");
if (made !== head)
  refuse(`the files are of commit ${made}, but the clone is at ${head}; make the release again with npm run release`);
const programs = new Set(steps.map(({ command: [program] }) => program));
const missing = [...programs].filter((name) => spawnSync("sh", ["-c", `command -v ${name}`]).status !== 0).join(", ");
if (missing !== "" && !isDryRun) refuse(`these programs are missing: ${missing}; nothing is published`);

for (const { part, command, input } of steps) {
  console.log(`${command.join(" ")}${input === undefined ? "" : ` < ${input}`}`);
  if (isDryRun) continue;
  const stdin = input === undefined ? "inherit" : openSync(join(cwd, input));
  if (spawnSync(command[0], command.slice(1), { cwd, stdio: [stdin, "inherit", "inherit"] }).status === 0) continue;
  const rest = PARTS.slice(PARTS.indexOf(part)).filter((each) => only.includes(each));
  console.error(`the part ${part} has failed; go on with ${rest.map((each) => `--only ${each}`).join(" ")}`);
  process.exit(1);
}
if (missing !== "") console.log(`\nThese programs must be installed first: ${missing}.`);
console.log(isDryRun ? "\nThis was a dry run. Nothing is published." : `\nQuire ${version} is published.`);
