/** Sets up the tests and examples of the last release so that they use today's installed package. */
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
import { basename, dirname, join } from "node:path";
import { pathToFileURL } from "node:url";

/**
 * The source of each module that is replaced. It can import the release's own module as RELEASED. Fakes and other
 * helpers remain those of the release.
 */
type Replacements = Readonly<Record<string, string>>;

const ADAPTERS = JSON.stringify(new URL("adapters.ts", import.meta.url));
const END_WITH_PARENT = JSON.stringify(new URL("end-with-parent-program.ts", import.meta.url));

/** The modules through which the tests reach the product. */
function entryPoints(installed: string): Replacements {
  const main = JSON.stringify(pathToFileURL(join(installed, "dist/package/main.js")));
  return {
    "src/client/index.js": 'export * from "quiremq";',
    "src/testing/index.js": 'export * from "quiremq/testing";',
    "src/client/outbox/index.js": 'export * from "quiremq/outbox";',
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

/** Tests run the bundled program. These files take the place of the release's. */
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
function helpers(installed: string): Replacements {
  return {
    "src/client/connect.js": `
      import client from ${JSON.stringify(exposeClientPorts(installed))};
      export const { connect, connectWith, systemClientPorts } = client;`,
    "test/system/test-cluster.js": `
      import { steadyClusters } from ${ADAPTERS};
      import * as released from RELEASED;
      export * from RELEASED;
      export const TestCluster = steadyClusters(released.TestCluster);`,
    "test/support/in-process-cluster.js": `
      import { inProcessClusters } from ${ADAPTERS};
      import { TestCluster } from "../system/test-cluster.js";
      export const InProcessCluster = inProcessClusters(TestCluster);
      export const STEADY_LEADERS = [];`,
  };
}

/** Changes to the release's built tests. */
const EDITS = [
  // This test takes its own clone for the package.
  {
    file: "dist/test/manual/programs/testing.slow.test.js",
    find: "process.cwd()",
    replacement: 'join(process.cwd(), "../node_modules/quiremq")',
  },
  // The fake brokers behave like those of 0.1.0, which today's client refuses. Here they behave like the release's.
  {
    file: "dist/test/support/fake-groups.js",
    find: "list({ pageToken, namePrefix }) {",
    replacement: "list({ pageToken, namePrefix, kafka }) { if (kafka) return {};",
  },
  { file: "dist/test/support/fake-cluster.js", find: "featureLevel: 0", replacement: "featureLevel: 11" },
  {
    file: "dist/test/support/fake-broker.js",
    find: "add(statisticsService,",
    replacement: `add((await import("../../src/wire/services.js")).queueService, {
      ListQueues: answerUnary(() => ({ queues: [] })),
    });
    add(statisticsService,`,
  },
];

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

/** Gives the project the libraries that the release's tests, fakes and examples import, such as NestJS and zod. */
function linkLibraries(project: string, built: string): void {
  const { dependencies, devDependencies } = JSON.parse(readFileSync(join(built, "package.json"), "utf8"));
  for (const name of Object.keys({ ...dependencies, ...devDependencies })) {
    const link = join(project, "node_modules", name);
    mkdirSync(dirname(link), { recursive: true });
    if (!existsSync(link)) symlinkSync(join(built, "node_modules", name), link, "junction");
  }
}

/** Copies the built release into a project that has installed the package. Returns its new folder. */
export function addRelease(project: string, built: string): string {
  const folder = join(project, "release");
  const installed = join(project, "node_modules/quiremq");
  const leftOut = ["src", "node_modules", "dist/package"].map((path) => join(built, path));
  cpSync(built, folder, { recursive: true, filter: (path) => !leftOut.includes(path) });
  // With its own name, the release would import itself as `quiremq`. Tests compare the output of `quire --version` with
  // this version.
  const { version } = JSON.parse(readFileSync(join(installed, "package.json"), "utf8"));
  writeFileSync(join(folder, "package.json"), JSON.stringify({ type: "module", version }));
  linkLibraries(project, built);
  mkdirSync(join(folder, "node_modules"));
  // The project may have installed a newer OpenTelemetry API, which would ignore the SDK of the release.
  for (const name of [".bin", "@opentelemetry"])
    symlinkSync(join(built, "node_modules", name), join(folder, "node_modules", name), "junction");
  addProgram(join(folder, "dist/package"), installed);
  for (const [module, source] of Object.entries({ ...entryPoints(installed), ...helpers(installed) }))
    replace(join(folder, "dist", module), source);
  for (const { file, find, replacement } of EDITS) {
    const path = join(folder, file);
    writeFileSync(path, readFileSync(path, "utf8").replace(find, replacement));
  }
  return folder;
}

function replace(file: string, source: string): void {
  const released = file.replace(/\.js$/, ".released.js");
  renameSync(file, released);
  writeFileSync(file, source.replaceAll("RELEASED", JSON.stringify(`./${basename(released)}`)));
}
