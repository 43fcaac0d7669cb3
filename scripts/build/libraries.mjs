// The libraries that `quiremq-client` contains instead of depending on them. README.md has the reasons.
import { root } from "../lib/project.mjs";
import { licencesOf } from "./generate.mjs";

const LIBRARIES_FOLDER = "dist/libraries";

/** The modules of each file. */
const LIBRARIES = {
  grpc: ["@grpc/grpc-js", "protobufjs", "protobufjs/light.js"],
};

/**
 * Returns the name of the file that contains a module, if a package has that file.
 *
 * @param {string} specifier
 * @param {readonly string[]} libraries
 */
export const libraryOf = (specifier, libraries) => libraries.find((name) => LIBRARIES[name].includes(specifier));

/**
 * Returns the path and the text of each file. A library exports a function for each of its modules, so that a module
 * runs only when it is needed.
 *
 * @param {readonly string[]} libraries
 */
export async function libraryFiles(libraries) {
  const { build } = await import("esbuild");
  const files = libraries.map(async (name) => {
    const modules = LIBRARIES[name];
    const { outputFiles, metafile } = await build({
      absWorkingDir: root,
      stdin: {
        resolveDir: root,
        contents: modules.map((module) => `exports["${module}"] = () => require("${module}");`).join("\n"),
      },
      bundle: true,
      platform: "node",
      target: "node26",
      supported: { "dynamic-import": false },
      minifyWhitespace: true,
      lineLimit: 160,
      legalComments: "none",
      write: false,
      metafile: true,
    });
    const stem = `${LIBRARIES_FOLDER}/${name}`;
    return [
      [`${stem}.cjs`, outputFiles[0].text],
      [`${stem}.licenses.txt`, licencesOf(Object.keys(metafile.inputs))],
    ];
  });
  return (await Promise.all(files)).flat();
}
