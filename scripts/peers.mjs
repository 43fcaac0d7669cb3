// `npm run test:peers`: installs the packed package beside the oldest version that each peer range accepts, and runs test/peers there.
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { readCommandLine } from "./lib/command-line.mjs";
import { packedProject } from "./lib/packed-project.mjs";
import { root } from "./lib/project.mjs";

/** Long enough for a busy machine. */
const TIMEOUT_MS = 300_000;

readCommandLine("npm run test:peers\n\nTests the packed package with the oldest accepted version of each peer dependency. Has no options.");
await import("./build.mjs");

const { peerDependencies } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
// An application has one version of all packages of Nest.
const ranges = { ...peerDependencies, "@nestjs/core": peerDependencies["@nestjs/common"] };
const oldest = Object.entries(ranges).map(([name, range]) => {
  const [, version] = /^(?:\^|>=)(\d+\.\d+\.\d+)$/.exec(range) ?? [];
  if (version === undefined) throw new Error(`the peer dependency ${name} has the range ${range}; use ^1.2.3 or >=1.2.3`);
  return `${name}@${version}`;
});
console.log(oldest.join(" "));
const project = packedProject(join(root, "test", "peers"), oldest);

const env = { ...process.env, POSTGRES_SERVER_MODULE: pathToFileURL(join(root, "dist", "test", "support", "postgres-server.js")).href };
const { status } = spawnSync(process.execPath, ["--test-reporter=spec", "oldest-peers.mjs"], { cwd: project, env, stdio: "inherit", timeout: TIMEOUT_MS });
process.exitCode = status ?? 1;
