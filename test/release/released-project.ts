/** Sets up the tests and examples of a release so that they use today's installed package. */
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { extract, RELEASES, type Release, type ReleasedVersion, transpile } from "../support/released-version.ts";

/**
 * The source of each module that is replaced. It can import the release's own module as RELEASED. Fakes and other
 * helpers remain those of the release.
 */
type Replacements = Readonly<Record<string, string>>;

const ADAPTERS = JSON.stringify(new URL("adapters.ts", import.meta.url));
const END_WITH_PARENT = JSON.stringify(new URL("end-with-parent-program.ts", import.meta.url));
const FREE_PORTS = JSON.stringify(new URL("../../src/tools/local-cluster/free-ports.ts", import.meta.url));
const UNTIL = JSON.stringify(new URL("../support/until.ts", import.meta.url));
/** Generated from RocketMQ's schemas, and not built for a release. The clients in its tests get today's. */
const ROCKETMQ_CODECS = "dist/src/protocols/rocketmq/listener/generated";

/** The modules through which the tests of all releases reach the product. */
function entryPoints(installed: string): Replacements {
  const program = JSON.stringify(pathToFileURL(join(installed, "dist/package/quire.js")));
  const main = JSON.stringify(pathToFileURL(join(installed, "dist/package/main.js")));
  const command = `import ${END_WITH_PARENT}; await import(${program});`;
  return {
    "src/client/index.js": 'export * from "quiremq";',
    "src/testing/index.js": 'export * from "quiremq/testing";',
    "src/outbox/index.js": 'export * from "quiremq/outbox";',
    "src/client/outbox/index.js": 'export * from "quiremq/outbox";',
    "src/frameworks/nestjs/index.js": 'export * from "quiremq/nestjs";',
    "src/cli/main.js": command,
    "src/cli/quire.js": command,
    // `ReusedQuire` runs many commands in one process. A new query makes Node evaluate the program again.
    "src/cli/command-line/run-command-line.js": `
      import ${END_WITH_PARENT};
      let runs = 0;
      for (const stream of [process.stdout, process.stderr]) stream.setMaxListeners(0);
      export async function runCommandLine(args) {
        process.argv.splice(2, Infinity, ...args);
        await import(${main} + "?" + ++runs);
      }`,
  };
}

/** Since 0.4.0, tests run the bundled program, which is not built for a release. These files take its place. */
function addProgram(folder: string, installed: string): void {
  mkdirSync(folder);
  for (const name of ["quire.js", "main.js"]) {
    const program = JSON.stringify(pathToFileURL(join(installed, "dist/package", name)));
    // `ReusedQuire` adds a query to evaluate the program again.
    const source = `import ${END_WITH_PARENT}; await import(${program} + new URL(import.meta.url).search);`;
    writeFileSync(join(folder, name), source);
  }
}

/** The modules that start clients and clusters. They keep the tests independent of the speed of the machine. */
function helpers(installed: string): Record<Release, Replacements> {
  const client = `import client from ${JSON.stringify(exposeClientPorts(installed))};
    export const { connect, systemClientPorts } = client;`;
  const testCluster = `
    import { steadyClusters } from ${ADAPTERS};
    import * as released from RELEASED;
    export * from RELEASED;
    export const TestCluster = steadyClusters(released.TestCluster);`;
  const before03 = {
    "src/client/connect.js": `${client} import { withTurnClock } from ${ADAPTERS}; export const connectWith = withTurnClock(client);`,
    "test/system/test-cluster.js": testCluster,
    // Tests give errors of the package to the fake brokers. Later releases recognize them by themselves.
    "src/base/errors.js": `
      import { QuireError as InstalledError } from "quiremq";
      import { QuireError } from RELEASED;
      export * from RELEASED;
      Object.defineProperty(QuireError, Symbol.hasInstance, {
        value(error) { return this.prototype.isPrototypeOf(error) || (this === QuireError && error instanceof InstalledError); },
      });`,
  };
  const since03 = {
    "src/client/connect.js": `${client} export const { connectWith } = client;`,
    "test/system/test-cluster.js": testCluster,
    "test/support/in-process-cluster.js": `
      import { inProcessClusters } from ${ADAPTERS};
      import { TestCluster } from "../system/test-cluster.ts";
      export const InProcessCluster = inProcessClusters(TestCluster);
      export const STEADY_LEADERS = [];`,
  };
  return {
    "0.1.0": {
      ...before03,
      // This release gives every client limits of 100 and 250 ms, and every wait one of 10 or 30 s.
      "test/client/harness.js": `
        import * as released from RELEASED;
        export * from RELEASED;
        export { until } from ${UNTIL};
        export const connected = (context, options, brokers) => released.connected(context, { stallMs: undefined, silenceMs: undefined, ...options }, brokers);`,
      // The brokers of this release confirm the removal of a subscription, but its fake does not.
      "test/support/fake-subscriptions.js": `
        import * as released from RELEASED;
        export class FakeSubscriptions extends released.FakeSubscriptions {
          constructor(broker, call) {
            super(broker, call);
            call.on("data", ({ step, remove }) => step === "remove" && call.write({ step: "end", end: { subscriptionId: remove.subscriptionId } }));
          }
        }`,
      // Another process can take the ports that this release chooses.
      "src/cli/local/ports.js": `export * from RELEASED; export { freePorts } from ${FREE_PORTS};`,
      "src/cli/local/until-whole.js": `
        import { WAIT_MS_MAX } from ${UNTIL};
        import * as released from RELEASED;
        export const untilWhole = (addresses, brokers) => released.untilWhole(addresses, brokers, WAIT_MS_MAX);`,
    },
    "0.2.0": before03,
    "0.3.0": since03,
    "0.4.0": since03,
    "0.5.0": since03,
  };
}

/**
 * Tests pass their clock to `connectWith`, with the other ports. Both are in the package, but in no entry point.
 * Returns a module that exports them.
 */
function exposeClientPorts(installed: string): URL {
  const folder = join(installed, "dist/package");
  const chunks = readdirSync(folder).flatMap((name) => (name.endsWith(".cjs") ? [join(folder, name)] : []));
  const chunk = chunks.find((file) => readFileSync(file, "utf8").includes("\nexports.connectWith = "));
  if (chunk === undefined) throw new Error(`no file of ${folder} exports connectWith`);
  appendFileSync(chunk, "\nexports.systemClientPorts = systemClientPorts;\n");
  return pathToFileURL(chunk);
}

/** Gives the project the libraries that tests and examples import, such as NestJS and zod. */
export function linkDevelopmentDependencies(project: string): void {
  for (const name of Object.keys(JSON.parse(readFileSync("package.json", "utf8")).devDependencies)) {
    const link = join(project, "node_modules", name);
    mkdirSync(dirname(link), { recursive: true });
    if (!existsSync(link)) symlinkSync(resolve("node_modules", name), link, "junction");
  }
}

/** Returns the new folder of the release in a project that has installed the package. */
export function addRelease(project: string, release: Release, built: ReleasedVersion): string {
  const folder = join(project, release);
  const installed = join(project, "node_modules/quiremq");
  cpSync(join(built.folder, "dist"), join(folder, "dist"), { recursive: true });
  extract({ commit: RELEASES[release].commit, paths: ". ':!src'" }, folder);
  // With its own name, the release would import itself as `quiremq`. Tests compare the output of `quire --version` with
  // this version.
  const { version } = JSON.parse(readFileSync(join(installed, "package.json"), "utf8"));
  writeFileSync(join(folder, "package.json"), JSON.stringify({ type: "module", version }));
  mkdirSync(join(folder, "node_modules"));
  // The project may have installed a newer OpenTelemetry API, which would ignore the SDK of the clone.
  for (const name of [".bin", "@opentelemetry"])
    symlinkSync(resolve("node_modules", name), join(folder, "node_modules", name), "junction");
  for (const sources of ["test", "examples"]) if (existsSync(join(folder, sources))) transpile(folder, sources);
  for (const [module, source] of Object.entries(entryPoints(installed))) {
    if (existsSync(join(folder, "dist", module))) replace(join(folder, "dist", module), source);
  }
  addProgram(join(folder, "dist/package"), installed);
  if (existsSync(join(folder, dirname(ROCKETMQ_CODECS))))
    cpSync(fileURLToPath(new URL(`../../../${ROCKETMQ_CODECS}`, import.meta.url)), join(folder, ROCKETMQ_CODECS), {
      recursive: true,
    });
  for (const [module, source] of Object.entries(helpers(installed)[release]))
    replace(join(folder, "dist", module), source);
  return folder;
}

function replace(file: string, source: string): void {
  const released = file.replace(/\.js$/, ".released.js");
  renameSync(file, released);
  writeFileSync(file, source.replaceAll("RELEASED", JSON.stringify(`./${basename(released)}`)));
}
