/** The command `npm test`. */
import { readCommandLine } from "../lib/command-line.ts";
import { runTests } from "./run-tests.ts";

const USAGE = `npm test -- [--all | --thorough] [PART_OF_A_PATH …]

Runs the tests. Without arguments, leaves out the slow ones: test/system and *.slow.test.ts.
With --all, leaves out only the few that belong to long suites.
With --thorough, runs only the files that have more cases than CI tries, with all of these.
With parts of paths, runs the matching files and prints the name of each test.`;

const { values, positionals: parts } = readCommandLine(USAGE, {
  allowPositionals: true,
  options: {
    all: { type: "boolean" },
    thorough: { type: "boolean" },
  },
});
const { all, thorough: isThorough = false } = values;
const withSlow = all || isThorough || parts.length > 0;
process.exitCode = (await runTests({ parts, withSlow, isThorough })) ? 0 : 1;
