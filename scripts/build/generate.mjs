// The generated files. A `.d.ts` beside each generated `.js` in src declares it. Each writer returns the paths of its
// files.
import { existsSync, mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { root, startTool } from "../lib/project.mjs";
import { keepOnly, write } from "./files.mjs";

const PUBLIC_FILES = readdirSync(join(root, "proto/quire/v1")).flatMap((name) =>
  name.endsWith(".proto") ? `quire/v1/${name}` : [],
);
/** Outside of `proto`, so that buf's checks, reflection and the client see only Quire's own protocol. */
export const ROCKETMQ_PROTOS = "src/protocols/rocketmq/proto";
const ROCKETMQ_FILE = "apache/rocketmq/v2/service.proto";

export async function writeMessageTypes() {
  const { writeForeignTypes, writeOwnTypes } = await import("./protocol-types.mjs");
  return [
    ...writeOwnTypes(),
    ...writeForeignTypes(ROCKETMQ_PROTOS, "src/protocols/rocketmq/listener/generated/messages.ts"),
  ];
}

/** Writes the codecs of Kafka's protocol into src and test, from the schemas in scripts/kafka-codec. */
export async function writeKafkaCodecs() {
  const { GENERATED_FOLDERS, generateModules } = await import("../kafka-codec/modules.mjs");
  const written = [...generateModules()].map(([path, text]) => write(path, text));
  return keepOnly(written, ...GENERATED_FOLDERS);
}

/** Writes the descriptors that the reflection service sends. */
export async function writeDescriptorSets() {
  const [protocol, health] = ["dist/src/api/protocol.binpb", "dist/src/api/health.binpb"];
  mkdirSync(join(root, "dist/src/api"), { recursive: true });
  await startTool("buf", [
    "build",
    "proto",
    "--path=proto/quire/v1",
    "--path=proto/google/rpc",
    `--output=${protocol}`,
  ]);
  await startTool("buf", ["build", "node_modules/grpc-health-check/proto", `--output=${health}`]);
  return [protocol, health];
}

/** Writes the `.proto` files as modules, so that no program reads them when it runs. */
export async function writeDescriptors() {
  const { describeProtocol } = await import("./describe-protocol.mjs");
  const own = describeProtocol([
    ...PUBLIC_FILES,
    "quire/internal/v1/peer.proto",
    join(root, "node_modules/grpc-health-check/proto/health/v1/health.proto"),
    join(root, "node_modules/@grpc/reflection/build/proto/grpc/reflection/v1/reflection.proto"),
  ]);
  const rocketmq = existsSync(join(root, ROCKETMQ_PROTOS)) && {
    "protocols/rocketmq/listener": describeProtocol([ROCKETMQ_FILE], ROCKETMQ_PROTOS),
  };
  return Object.entries({ wire: own, ...rocketmq }).map(([folder, { services, types }]) =>
    write(
      `src/${folder}/descriptors.js`,
      `export const services = ${JSON.stringify(services)};\nexport const types = ${JSON.stringify(types)};\n`,
    ),
  );
}

/** Writes the module that `src/client/registry/google-files.d.ts` declares, with Google's licence. */
export function writeGoogleFiles() {
  const read = (/** @type {string} */ path) => readFileSync(join(root, "node_modules/protobufjs/google", path), "utf8");
  const files = { api: "api", descriptor: "descriptor", sourceContext: "source_context", types: "type" };
  const lines = Object.entries(files).map(
    ([name, file]) => `export const ${name} = ${JSON.stringify(JSON.parse(read(`protobuf/${file}.json`)))};\n`,
  );
  return [write("src/client/registry/google-files.js", `/*!\n${read("LICENSE")}*/\n${lines.join("")}`)];
}

/** Writes the module that `src/client/consume/member-thread-program.d.ts` declares. */
export async function writeMemberThread() {
  const { build } = await import("esbuild");
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: ["src/client/consume/member-thread.ts"],
    bundle: true,
    platform: "node",
    target: "node26",
    minify: true,
    keepNames: true,
    legalComments: "none",
    write: false,
    metafile: true,
    alias: { "@grpc/grpc-js": join(root, "src/wire/http2/call-metadata.ts") },
    logOverride: { "import-is-undefined": "error" },
  });
  // The text is part of the program, so that the bundle of a user keeps it.
  const licences = licencesOf(Object.keys(metafile.inputs)).replaceAll("*/", "* /");
  const program = `/*\n${licences}*/\n${outputFiles[0].text}`;
  return [write("src/client/consume/member-thread-program.js", `export const program = ${JSON.stringify(program)};\n`)];
}

/**
 * Returns the licences of the packages to which the files of a bundle belong.
 *
 * @param {readonly string[]} files relative to the project's folder
 */
export function licencesOf(files) {
  const packages = new Set(files.flatMap((file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file)?.[0] ?? []));
  const texts = [...packages].sort().map((folder) => {
    const licence = readdirSync(join(root, folder)).find((name) => /^licen[cs]e/i.test(name));
    const { name, version, license } = JSON.parse(readFileSync(join(root, folder, "package.json"), "utf8"));
    // Some packages of the AWS SDK only name this licence. Its text is the same for all, and is Quire's own LICENSE.
    if (licence === undefined && license !== "Apache-2.0")
      throw new Error(`${folder} has no licence file, and its code is part of a bundle`);
    return (
      `${name} ${version}\n\n` +
      `${licence === undefined ? license : readFileSync(join(root, folder, licence), "utf8").trim()}\n`
    );
  });
  return texts.join(`\n${"-".repeat(80)}\n\n`);
}
