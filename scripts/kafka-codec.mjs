// `npm run kafka-codec`: writes the codecs of Kafka's protocol from the schemas in scripts/kafka-codec. The output is committed.
// With `--check` it writes nothing, and fails if a file differs.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { GENERATED_FOLDERS, generateModules } from "./kafka-codec/modules.mjs";
import { readCommandLine } from "./lib/command-line.mjs";
import { root } from "./lib/project.mjs";

const USAGE = "npm run kafka-codec -- [--check]\n\nWrites the codecs of Kafka's protocol. With --check, only compares them.";

const { values: options } = readCommandLine(USAGE, { options: { check: { type: "boolean" } } });
const modules = generateModules();
const present = GENERATED_FOLDERS.filter((folder) => existsSync(join(root, folder))).flatMap((folder) =>
  readdirSync(join(root, folder)).map((file) => `${folder}/${file}`),
);
const textOf = (/** @type {string} */ path) => (present.includes(path) ? readFileSync(join(root, path), "utf8").replaceAll("\r\n", "\n") : undefined);
const stale = [...new Set([...modules.keys(), ...present])].filter((path) => textOf(path) !== modules.get(path));

if (options.check) {
  for (const path of stale) console.error(`${path} is not what the generator writes; run "npm run kafka-codec"`);
  process.exitCode = stale.length === 0 ? 0 : 1;
} else {
  for (const folder of GENERATED_FOLDERS) mkdirSync(join(root, folder), { recursive: true });
  for (const path of stale) {
    const text = modules.get(path);
    if (text === undefined) rmSync(join(root, path));
    else writeFileSync(join(root, path), text);
  }
}
