/** The command `npm test`. */
import { readCommandLine } from "../lib/command-line.ts";
import { runTests } from "./run-tests.ts";

const USAGE = `npm test -- [--all [--except-heavy] | --heavy | --thorough] [PART_OF_A_PATH …]

Runs the tests. Without arguments, leaves out the slow ones: test/system and *.slow.test.ts.
With --all, leaves out only the few that belong to long suites.
With --heavy, runs only the files that take too long for CI. --except-heavy leaves these out, as CI does.
With --thorough, runs only the files that have more cases than CI tries, with all of these.
With parts of paths, runs the matching files and prints the name of each test.`;

const { values, positionals: parts } = readCommandLine(USAGE, {
  allowPositionals: true,
  options: {
    all: { type: "boolean" },
    heavy: { type: "boolean" },
    "except-heavy": { type: "boolean" },
    thorough: { type: "boolean" },
  },
});
const { all, heavy: isHeavy, thorough: isThorough = false } = values;
const heavy = isHeavy ? "only" : values["except-heavy"] ? "except" : undefined;
const withSlow = all || isHeavy || isThorough || parts.length > 0;
process.exitCode = (await runTests({ parts, withSlow, heavy, isThorough })) ? 0 : 1;
