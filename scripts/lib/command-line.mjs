import { parseArgs } from "node:util";

/**
 * Reads the command line of a script. Ends the process after `--help` or a mistake.
 * @param {string} usage
 * @param {import("node:util").ParseArgsConfig} [config]
 */
export function readCommandLine(usage, config = {}) {
  try {
    const parsed = parseArgs({ ...config, options: { ...config.options, help: { type: "boolean" } } });
    if (!parsed.values.help) return parsed;
    console.log(usage);
    process.exit(0);
  } catch (thrown) {
    console.error(`${thrown.message}\n\n${usage}`);
    process.exit(2);
  }
}
