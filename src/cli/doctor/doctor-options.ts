import { shellWord } from "../../base/text/shell-word.ts";
import { settingNames } from "../../node/settings.ts";
import { flagOf } from "../../server/config/settings.ts";

export const deepOption = {
  deep: { type: "boolean", default: false, describe: "Read all records and verify their checksums" },
} as const;

/**
 * Returns a function that gives the command line of `quire doctor` with further words, and with the settings that
 * `args` has.
 */
export function doctorCommandWith(args: Readonly<Record<string, unknown>>): (words: string) => string {
  const settings = ["config", "only", ...settingNames.map(flagOf)].flatMap((flag) =>
    typeof args[flag] === "string" ? [`--${flag}`, shellWord(args[flag])] : [],
  );
  return (words) => ["quire doctor", words, ...settings].filter((part) => part !== "").join(" ");
}
