// `npm run build`: installs dependencies if necessary, compiles src, test, scripts and examples to dist, and generates
// further files there. Prints only errors.
import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { consoleAssets, writeConsolePage } from "./lib/console-page.mjs";
import { writeBundles, writeCommonJs, writeDescriptors, writeGoogleFiles, writeKafkaCodecs, writeMemberThread, writeMessageTypes } from "./lib/generate.mjs";
import { ensureInstalled, root, runTool } from "./lib/project.mjs";

ensureInstalled();
writeMessageTypes();
await writeKafkaCodecs();
removeLeftovers();
runTool("tsc", ["-p", "."], { quiet: true });
stripInternal();
runTool("buf", ["build", "--path=proto/quire/v1", "--path=proto/google/rpc", "--output=dist/src/rpc/protocol.binpb"], { quiet: true });
runTool("buf", ["build", "node_modules/grpc-health-check/proto", "--output=dist/src/rpc/health.binpb"], { quiet: true });
await writeDescriptors();
writeGoogleFiles();
await writeBundles();
await writeMemberThread();
await writeCommonJs();
await writeConsolePage();

/**
 * Removes the internal parts from the declarations that tsc has just written. The incremental run cannot do that: it checks the users of a file again only if
 * the declarations of that file change, and would miss a change to an internal part.
 */
function stripInternal() {
  const compiled = join(root, "dist", "src");
  const declarations = readdirSync(compiled, { recursive: true, encoding: "utf8" }).filter((file) => file.endsWith(".d.ts"));
  if (declarations.some((file) => readFileSync(join(compiled, file), "utf8").includes("@internal")))
    runTool("tsc", ["-p", "tsconfig.package.json"], { quiet: true });
}

/** Removes compiled files without a source. Otherwise a deleted test would still run. */
function removeLeftovers() {
  for (const folder of ["src", "test", "scripts", "examples"]) {
    const compiled = join(root, "dist", folder);
    if (!existsSync(compiled)) continue;
    for (const entry of readdirSync(compiled, { recursive: true, withFileTypes: true })) {
      const output = join(entry.parentPath, entry.name);
      const source = /^(.+?)(\.d\.ts|\.js\.map|\.js)$/.exec(output.replace(join(root, "dist"), root))?.[1];
      if (entry.isFile() && entry.parentPath !== consoleAssets && source !== undefined && !existsSync(`${source}.ts`) && !existsSync(`${source}.d.ts`))
        rmSync(output);
    }
  }
}
