import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { build } from "esbuild";
import { connect } from "../../src/client/index.ts";
import { chunksLoadedBy, modulesIn } from "../support/chunks.ts";
import { startFakeCluster } from "../support/fake-broker.ts";

/** Returns the files and the packages that a compiled module of the client loads with static imports. */
async function importsOf(name: string): Promise<{ files: string[]; packages: string[] }> {
  const { metafile } = await build({
    entryPoints: [join(import.meta.dirname, `../../src/client/${name}`)],
    bundle: true,
    format: "esm",
    packages: "external",
    metafile: true,
    write: false,
    plugins: [
      {
        name: "static",
        setup: (bundler) =>
          bundler.onResolve({ filter: /./ }, ({ kind }) => (kind === "dynamic-import" ? { external: true } : null)),
      },
    ],
  });
  const external = Object.values(metafile.inputs).flatMap(({ imports }) =>
    imports.filter(({ external, kind }) => external && kind !== "dynamic-import"),
  );
  const packages = external.flatMap(({ path }) =>
    path.startsWith("node:") ? [] : (/^(@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? []),
  );
  return { files: Object.keys(metafile.inputs), packages: [...new Set(packages)].sort() };
}

test("importing the package loads a few files and no other package", async () => {
  const { files, packages } = await importsOf("index.ts");
  assert.ok(files.length <= 10, files.join(" "));
  assert.deepEqual(packages, []);
});

test("connecting loads about a hundred chunks, and only packages without native code", async () => {
  const chunks = chunksLoadedBy('require("quiremq").connect({ unknown: true }).catch(() => {})');
  assert.ok(chunks.flatMap(modulesIn).includes("client/connect"));
  assert.ok(chunks.length <= 120, `${chunks.length} chunks`);
  const { packages } = await importsOf("connect.ts");
  assert.deepEqual(packages, ["@grpc/grpc-js", "fastest-levenshtein", "protobufjs"]);
});

test("a CommonJS program requires the package, works without native modules, and gets errors of the exported classes", async (context) => {
  const { cluster, stop } = await startFakeCluster(1);
  context.after(stop);
  cluster.createTopic("t");
  const program = `
    const { connect, HandlerFailure, QuireError } = require("quiremq");
    connect({ brokers: ${JSON.stringify(cluster.addresses)} }).then(async (quire) => {
      await quire.topic("t").send(1);
      await quire.topic("t").send(1, { unknown: true }).catch((error) => console.log(error instanceof QuireError));
      const consumer = await quire.topic("t").consume("g", () => Promise.reject(new Error("failed")), { retries: { attempts: 1 } });
      await consumer.done.catch((error) => console.log(error instanceof HandlerFailure));
      await quire.close();
    });`;
  const { stdout } = await promisify(execFile)(process.execPath, ["--no-addons", "--eval", program], {
    timeout: 120_000,
  });
  assert.equal(stdout, "true\ntrue\n");
});

test("connect uses the options as they were at its call", async (context) => {
  const { cluster, stop } = await startFakeCluster(1);
  context.after(stop);
  const options = { brokers: cluster.addresses, stallMs: 1_000 };
  const connecting = connect(options);
  options.brokers.pop();
  options.stallMs = -1;
  await assert.doesNotReject(connecting.then((quire) => quire.close()));
});
