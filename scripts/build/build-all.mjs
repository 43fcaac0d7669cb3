// The stages of the build, their inputs and their order.
import { readManifest, root, startTool } from "../lib/project.mjs";
import { writeConsolePage } from "./console-page.mjs";
import { writeDeclarations } from "./declarations.mjs";
import { filesIn, keepOnly, write } from "./files.mjs";
import * as generate from "./generate.mjs";
import { PACKAGE_FOLDER, packageCode } from "./package-code.mjs";
import { Stages } from "./stages.mjs";

const SETTINGS = [
  "package.json",
  "package-lock.json",
  "node_modules/.package-lock.json",
  "tsconfig.json",
  "scripts/lib/project.mjs",
];
const SOURCE_FOLDERS = ["src", "test", "scripts", "examples"];

/** @param {{ checksTypes: boolean }} options */
export async function buildAll({ checksTypes }) {
  const stages = new Stages(root, [...SETTINGS, ...filesIn("scripts/build")]);
  const protos = filesIn("proto/quire", "proto/google", generate.ROCKETMQ_PROTOS);
  await together([
    stages.run("message-types", protos, generate.writeMessageTypes),
    stages.run("kafka-codecs", filesIn("scripts/kafka-codec"), generate.writeKafkaCodecs),
    stages.run("descriptors", protos, generate.writeDescriptors),
    stages.run("google-files", [], generate.writeGoogleFiles),
  ]);

  const files = filesIn(...SOURCE_FOLDERS);
  const sources = files.filter((file) => file.endsWith(".ts"));
  const ofPackage = sources.filter((file) => file.startsWith("src/"));
  const ofPage = files.filter(
    (file) => /^src\/(console\/web|base|protocols\/\w+\/(model|web))\//.test(file) || file === "src/installed/web.ts",
  );
  await together([
    stages.run("package", [...ofPackage, ...protos], writePackage),
    checksTypes && stages.run("types", sources, checkTypes),
    stages.run("declarations", ofPackage, writeDeclarations),
    stages.run("descriptor-sets", [...protos, "proto/buf.yaml"], generate.writeDescriptorSets),
    stages.run("console-page", ofPage, writeConsolePage),
  ]);
  // The process of esbuild would otherwise run for as long as this one.
  if (stages.hasWorked) await (await import("esbuild")).stop();
}

async function checkTypes() {
  await startTool("tsc", ["--project", "."]);
  return [];
}

async function writePackage() {
  const memberThread = await generate.writeMemberThread();
  const { files } = await packageCode(readManifest(), { libraries: [] });
  const written = [...files].map(([path, text]) => write(path, text));
  return [...memberThread, ...keepOnly(written, PACKAGE_FOLDER)];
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
