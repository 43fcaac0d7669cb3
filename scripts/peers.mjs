// Part of `npm run suite packages installed`: installs the packed package beside the oldest version that each peer
// range accepts, and runs test/peers there. It then runs test/client/outbox/libraries beside the database libraries
// whose transactions the outbox accepts.
import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { packedProject } from "./lib/packed-project.mjs";
import { root, run } from "./lib/project.mjs";

/** Long enough for a busy machine. */
const TIMEOUT_MS = 300_000;
/**
 * The versions that replace those of test/client/outbox/libraries/package.json in further runs: the oldest accepted
 * ones, and the next ones.
 */
const OTHER_LIBRARIES = [
  "prisma@6.16.0 @prisma/client@6.16.0 @prisma/adapter-pg@6.16.0 drizzle-orm@0.36.0 " +
    "postgres@3.4.12 kysely@0.27.0 knex@2.5.0 typeorm@0.3.20",
  "drizzle-orm@1.0.0-rc.6",
];

const { peerDependencies } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
// An application has one version of all packages of Nest.
const ranges = { ...peerDependencies, "@nestjs/core": peerDependencies["@nestjs/common"] };
const oldest = Object.entries(ranges).map(([name, range]) => {
  const [, version] = /^(?:\^|>=)(\d+\.\d+\.\d+)$/.exec(range) ?? [];
  if (version === undefined)
    throw new Error(`the peer dependency ${name} has the range ${range}; use ^1.2.3 or >=1.2.3`);
  return `${name}@${version}`;
});
console.log(oldest.join(" "));
const peers = packedProject(join(root, "test", "peers"), oldest);
runIn(peers, ["--test-reporter=spec", "oldest-peers.mjs"]);

testLibraries([]);
for (const versions of OTHER_LIBRARIES) testLibraries(versions.split(" "));

/** @param {readonly string[]} versions */
function testLibraries(versions) {
  // A project inside the first one finds the packed package there, which saves packing and installing it again.
  const project = mkdtempSync(join(peers, "libraries-"));
  cpSync(join(root, "test", "client", "outbox", "libraries"), project, { recursive: true });
  // The peers of these libraries are large tools that the tests do not use.
  run("npm", ["install", "--prefix", project, "--legacy-peer-deps", "--ignore-scripts", "--no-audit", ...versions], {
    quiet: true,
  });
  const schema = join(project, "schema.prisma");
  // Prisma 6 requires a URL that it does not use, and Prisma 7 refuses one.
  if (versions.some((version) => version.startsWith("prisma@6.")))
    writeFileSync(schema, readFileSync(schema, "utf8").replace('"postgresql"', '$&\n  url = env("UNUSED_URL")'));
  // Prisma would look for updates, and download its engine for migrations unless it is given a file. `generate` does
  // not run that engine.
  const offline = { CHECKPOINT_DISABLE: "1", PRISMA_SCHEMA_ENGINE_BINARY: schema };
  runIn(project, ["node_modules/prisma/build/index.js", "generate", "--no-hints"], offline);
  run("npm", ["exec", "--no", "--", "tsc", "--project", project]);
  runIn(project, ["--test-reporter=spec", "transactions.mjs"]);
}

/**
 * Runs Node in a project, and ends this process if it fails.
 * @param {string} project
 * @param {readonly string[]} args
 */
function runIn(project, args, variables = {}) {
  const env = {
    ...process.env,
    ...variables,
    POSTGRES_SERVER_MODULE: pathToFileURL(join(root, "test", "support", "postgres-server.ts")).href,
  };
  const { status } = spawnSync(process.execPath, args, { cwd: project, env, stdio: "inherit", timeout: TIMEOUT_MS });
  if (status !== 0) process.exit(status ?? 1);
}
