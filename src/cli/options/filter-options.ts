import { QuireError } from "../../base/errors.ts";
import { compileFilter } from "../../base/filters/compile-filter.ts";
import { type Filter, normalFilter } from "../../base/filters/filter.ts";

/** `--level-separator` has a long name because `--key-separator` already formats the output. */
export const filterOptions = {
  key: {
    type: "string",
    requiresArg: true,
    describe: "Only records whose key matches this pattern. * is one level and # any number of levels: 'orders.*.eu.#'",
  },
  "level-separator": {
    type: "string",
    requiresArg: true,
    describe: "The character between the levels of --key. Default: .",
  },
  where: {
    type: "string",
    requiresArg: true,
    describe: `Only records whose headers meet this SQL condition: "region = 'eu' AND amount > 100"`,
  },
} as const;

const FLAGS = { key: "key", separator: "level-separator", where: "where" } as const;

/**
 * Returns the options of the client for the filter on a command line.
 *
 * @throws QuireError INVALID_FIELD, which names the flag
 */
export function filterOf(args: { readonly [Flag in keyof typeof filterOptions]: string | undefined }): {
  readonly filter?: Filter;
} {
  const empty = Object.values(FLAGS).find((flag) => args[flag] === "");
  if (empty !== undefined)
    throw new QuireError("INVALID_FIELD", `--${empty} is empty; give it a value, or leave it out`);
  const filter = normalFilter({ key: args.key, separator: args["level-separator"], where: args.where });
  if (filter === undefined) return {};
  try {
    return { filter: compileFilter(filter).filter };
  } catch (error) {
    if (!(error instanceof QuireError)) throw error;
    throw new QuireError(
      error.reason,
      error.message.replace(/^filter\.(\w+)/, (_, field: keyof Filter) => `--${FLAGS[field]}`),
    );
  }
}
