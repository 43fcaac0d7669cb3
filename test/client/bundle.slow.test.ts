import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { type BuildOptions, build } from "esbuild";
import { temporaryFolder } from "../support/direct-files.ts";
import { startFakeCluster } from "../support/fake-broker.ts";

const CLIENT = join(import.meta.dirname, "../../dist/package/client.js");

/** Prints the consumed value, and warnings of the client, for example about the thread for group members. */
const PROGRAM = `
import { connect } from ${JSON.stringify(CLIENT)};
const brokers = process.argv.slice(2);
const print = (_, message) => console.log(message);
const logger = { debug() {}, info() {}, warn: print, error: print, child: () => logger };
let threads = 0;
process.on("worker", (worker) => worker.once("message", () => threads++));
async function main() {
  const quire = await connect({ brokers, logger, compression: "lz4" });
  await quire.topic("t").send("consumed");
  for await (const { value } of quire.topic("t").consumeEach("g")) { console.log(value); break; }
  if (process.env.COUNT_THREADS) console.log(threads);
  await quire.close();
}
main();
`;

/** The options that docs/reference/client.md gives. */
const FORMATS: Readonly<Record<string, BuildOptions>> = {
  cjs: { format: "cjs", minify: true },
  mjs: {
    format: "esm",
    banner: { js: 'import { createRequire } from "node:module"; const require = createRequire(import.meta.url);' },
  },
};

for (const [extension, options] of Object.entries(FORMATS)) {
  test(`a client that is bundled into one .${extension} file can consume in a group without any other file, with its heartbeats in a thread`, async (context) => {
    const folder = await temporaryFolder(context);
    const { cluster, stop } = await startFakeCluster();
    context.after(stop);
    cluster.createTopic("t");
    const outfile = join(folder, `program.${extension}`);
    const stdin = { contents: PROGRAM, resolveDir: folder };
    const { warnings, metafile } = await build({
      stdin,
      bundle: true,
      platform: "node",
      outfile,
      logLevel: "silent",
      metafile: true,
      ...options,
    });
    assert.deepEqual(warnings, []);
    assert.ok(metafile);
    assert.deepEqual(
      Object.keys(metafile.inputs).filter((file) => file.includes("opentelemetry/")),
      [],
    );
    const args = [outfile, ...cluster.addresses];
    const run = () => promisify(execFile)(process.execPath, args, { env: { COUNT_THREADS: "1" }, timeout: 60_000 });
    assert.deepEqual({ ...(await run()) }, { stdout: "consumed\n1\n", stderr: "" });
  });
}

test("modules that NODE_OPTIONS preloads are not loaded in the thread for group members", async (context) => {
  const folder = await temporaryFolder(context);
  const { cluster, stop } = await startFakeCluster();
  context.after(stop);
  cluster.createTopic("t");
  const preloaded = join(folder, "preloaded.cjs");
  await writeFile(preloaded, "console.log(require('node:worker_threads').isMainThread);");
  const program = join(folder, "program.mjs");
  await writeFile(program, PROGRAM);
  const env = { ...process.env, NODE_OPTIONS: `--require ${preloaded}` };
  const { stdout } = await promisify(execFile)(process.execPath, [program, ...cluster.addresses], {
    env,
    timeout: 60_000,
  });
  assert.equal(stdout, "true\nconsumed\n");
});

/** Prints the parent of each span by name, and whether it is in the same trace. */
const TRACED_PROGRAM = `
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from "@opentelemetry/sdk-trace-node";
import { connect } from ${JSON.stringify(CLIENT)};
async function main() {
  const exporter = new InMemorySpanExporter();
  new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
  const quire = await connect({ brokers: process.argv.slice(2) });
  await quire.topic("t").send("v");
  for await (const record of quire.topic("t").consumeEach("g")) break;
  await quire.close();
  const spans = exporter.getFinishedSpans();
  const parent = (span) => spans.find((other) => other.spanContext().spanId === span.parentSpanContext?.spanId)?.name;
  for (const span of spans) console.log(span.name, "<", parent(span));
}
main();
`;

for (const [extension, options] of Object.entries(FORMATS)) {
  test(`a client that is bundled with OpenTelemetry into one .${extension} file creates spans`, async (context) => {
    const folder = await temporaryFolder(context);
    const { cluster, stop } = await startFakeCluster();
    context.after(stop);
    cluster.createTopic("t");
    const outfile = join(folder, `program.${extension}`);
    const stdin = { contents: TRACED_PROGRAM, resolveDir: import.meta.dirname };
    await build({ stdin, bundle: true, platform: "node", outfile, logLevel: "silent", ...options });
    const { stdout } = await promisify(execFile)(process.execPath, [outfile, ...cluster.addresses], {
      cwd: folder,
      timeout: 60_000,
    });
    assert.equal(stdout, "send t < undefined\nprocess t < send t\n");
  });
}
