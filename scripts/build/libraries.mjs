// The libraries that the packages contain instead of depending on them. README.md has the reasons.
import { root } from "../lib/project.mjs";
import { write } from "./files.mjs";
import { licencesOf } from "./generate.mjs";

export const LIBRARIES_FOLDER = "dist/libraries";

/** The modules of each file. */
const LIBRARIES = {
  grpc: [
    "@grpc/grpc-js",
    "@grpc/grpc-js/build/src/compression-filter.js",
    "@grpc/grpc-js/build/src/server-interceptors.js",
    "@grpc/grpc-js/build/src/subchannel-call.js",
    "@grpc/proto-loader",
    "protobufjs",
    "protobufjs/light.js",
  ],
  aws: ["@aws-sdk/credential-provider-node", "@smithy/signature-v4"],
};

/** Returns the name of the file that contains a module, if any does. @param {string} specifier */
export const libraryOf = (specifier) => Object.entries(LIBRARIES).find(([, modules]) => modules.includes(specifier))?.[0];

/** Each file exports a function for each of its modules, so that a module runs only when it is needed. */
export async function writeLibraries() {
  const { build } = await import("esbuild");
  const written = Object.entries(LIBRARIES).map(async ([name, modules]) => {
    const { outputFiles, metafile } = await build({
      absWorkingDir: root,
      stdin: { resolveDir: root, contents: modules.map((module) => `exports["${module}"] = () => require("${module}");`).join("\n") },
      bundle: true,
      platform: "node",
      target: "node20",
      supported: { "dynamic-import": false },
      minifyWhitespace: true,
      lineLimit: 160,
      legalComments: "none",
      write: false,
      metafile: true,
    });
    const stem = `${LIBRARIES_FOLDER}/${name}`;
    return [write(`${stem}.cjs`, outputFiles[0].text), write(`${stem}.licenses.txt`, licencesOf(Object.keys(metafile.inputs)))];
  });
  return (await Promise.all(written)).flat();
}
