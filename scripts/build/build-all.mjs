// The stages of the build, their inputs and their order.
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { readManifest, root } from "../lib/project.mjs";
import { writeConsolePage } from "./console-page.mjs";
import { filesIn, keepOnly, write } from "./files.mjs";
import * as generate from "./generate.mjs";
import { LIBRARIES_OF_QUIRE, writeLibraries } from "./libraries.mjs";
import { PACKAGE_FOLDER, packageCode } from "./package-code.mjs";
import { Stages } from "./stages.mjs";
import {
  checkTypes,
  modulesAmong,
  removeLeftovers,
  SOURCE_FOLDERS,
  writeDeclarations,
  writeJavaScript,
} from "./typescript.mjs";

const SETTINGS = [
  "package.json",
  "package-lock.json",
  "node_modules/.package-lock.json",
  "tsconfig.json",
  "scripts/lib/project.mjs",
];
const FORMER_PROGRAMS = ["dist/src/cli/main.js", "dist/src/cli/quire.js"];

/** @param {{ checksTypes: boolean }} options */
export async function buildAll({ checksTypes }) {
  const stages = new Stages(root, [...SETTINGS, ...filesIn("scripts/build")]);
  const protos = filesIn("proto/quire", "proto/google", generate.ROCKETMQ_PROTOS);
  await together([
    stages.run("message-types", protos, generate.writeMessageTypes),
    stages.run("kafka-codecs", filesIn("scripts/kafka-codec"), generate.writeKafkaCodecs),
  ]);

  const files = filesIn(...SOURCE_FOLDERS);
  removeLeftovers(files);
  const sources = files.filter((file) => file.endsWith(".ts"));
  const ofPackage = sources.filter((file) => file.startsWith("src/"));
  const ofPage = files.filter(
    (file) => /^src\/(console\/web|base|protocols\/\w+\/(model|web))\//.test(file) || file === "src/installed/web.ts",
  );
  await together([
    buildModules(stages, sources, protos),
    checksTypes && stages.run("types", sources, checkTypes),
    stages.run("declarations", ofPackage, writeDeclarations),
    stages.run("descriptor-sets", [...protos, "proto/buf.yaml"], generate.writeDescriptorSets),
    stages.run("console-page", ofPage, writeConsolePage),
    stages.run("libraries", [], writeLibraries),
  ]);
  // The process of esbuild would otherwise run for as long as this one.
  if (stages.hasWorked) await (await import("esbuild")).stop();
}

/**
 * @param {Stages} stages
 * @param {readonly string[]} sources
 * @param {readonly string[]} protos
 */
async function buildModules(stages, sources, protos) {
  const modules = modulesAmong(sources);
  const written = await together([
    stages.run("javascript", modules, (isUnchanged) => writeJavaScript(modules, isUnchanged)),
    stages.run("descriptors", protos, generate.writeDescriptors),
    stages.run("google-files", [], generate.writeGoogleFiles),
  ]);
  // npm makes only today's program executable.
  for (const program of FORMER_PROGRAMS) chmodSync(join(root, program), 0o755);
  const compiled = written.flat().filter((file) => file.startsWith("dist/src/") && file.endsWith(".js"));
  await stages.run("package", compiled, async () => [
    ...(await generate.writeMemberThread()),
    ...(await writePackageCode()),
  ]);
}

async function writePackageCode() {
  const { files } = await packageCode(readManifest(), { libraries: LIBRARIES_OF_QUIRE });
  const written = [...files].map(([path, text]) => write(path, text));
  return keepOnly(written, PACKAGE_FOLDER);
}

/**
 * Like `Promise.all`, but fails only after all have ended, so that no tool still writes to dist after the build.
 *
 * @template T
 * @param {readonly T[]} promises
 */
async function together(promises) {
  await Promise.allSettled(promises);
  return Promise.all(promises);
}
