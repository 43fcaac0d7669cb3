/** Runs the command line. `quire.ts` loads this file after it has checked the release of Node. */
import { hideBin } from "yargs/helpers";
import { runCommandLine } from "../command-line/run-command-line.ts";
import { exitOnClosedOutput } from "../command-line/signals.ts";

exitOnClosedOutput();
await runCommandLine(hideBin(process.argv));
