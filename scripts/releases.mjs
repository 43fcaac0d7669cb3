// `npm run suite packages last-release`: installs the packed package like a user, and runs the examples and tests of
// the last release against it.
import { join } from "node:path";
import { readCommandLine } from "./lib/command-line.ts";
import { packedProject } from "./lib/packed-project.mjs";
import { root } from "./lib/project.mjs";

const USAGE = `npm run suite packages last-release -- [PART_OF_A_PATH …]

Runs the examples and the public-API tests of the last release, from the git history, against the installed package.
With parts of paths, such as client/queue, runs only the matching files.`;

const { positionals: parts } = readCommandLine(USAGE, { allowPositionals: true });
await import("./build.mjs");
const { runReleases } = await import("../test/release/run-releases.ts");
const project = packedProject(join(root, "test", "release", "project"));
process.exitCode = (await runReleases(project, parts)) ? 0 : 1;
