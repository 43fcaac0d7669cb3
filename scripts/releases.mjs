// `npm run suite packages last-release`: installs the packed package like a user, and runs the examples and tests of
// the last release against it.
import { join } from "node:path";
import { readCommandLine } from "./lib/command-line.ts";
import { packedProject } from "./lib/packed-project.mjs";
import { root } from "./lib/project.mjs";

const USAGE = `npm run suite packages last-release -- [PART_OF_A_PATH …]

Runs the examples and the public-API tests of each release, from the git history, against the installed package.
With parts of paths, such as 0.2.0/client, runs only the matching files.`;

const { positionals: parts } = readCommandLine(USAGE, { allowPositionals: true });
await import("./build.mjs");
const { runReleases } = await import("../test/release/run-releases.ts");
// The tests of the releases were written for these major versions. The clone lends them its other libraries.
const LIBRARIES = ["fast-check@4", "@nestjs/common@11", "@nestjs/core@11", "@nestjs/microservices@11"];
const project = packedProject(join(root, "test", "release", "project"), LIBRARIES);
process.exitCode = (await runReleases(project, parts)) ? 0 : 1;
