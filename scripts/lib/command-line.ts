import { type ParseArgsConfig, parseArgs } from "node:util";

/** Reads the command line of a script. Ends the process after `--help` or a mistake. */
export function readCommandLine<const Config extends ParseArgsConfig>(
  usage: string,
  config?: Config,
): ReturnType<typeof parseArgs<Config>> {
  try {
    const parsed = parseArgs({ ...config, options: { ...config?.options, help: { type: "boolean" } } });
    if (!("help" in parsed.values)) return parsed as ReturnType<typeof parseArgs<Config>>;
    console.log(usage);
    process.exit(0);
  } catch (thrown) {
    console.error(`${(thrown as Error).message}\n\n${usage}`);
    process.exit(2);
  }
}
