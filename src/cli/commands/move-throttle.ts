import { command } from "../command-line/command.ts";
import { rateFrom } from "../moves/move-options.ts";
import { throttleText } from "../moves/plan-text.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson } from "../output/print.ts";

export const moveThrottleCommand = command({
  usage: "move throttle <rate>",
  summary: "Limit the speed of present and future moves",
  positionals: {
    rate: {
      type: "string",
      demandOption: true,
      describe: "Bytes per second for each broker, such as 50MB/s. 0: slow down only for producers",
    },
  },
  options: { ...jsonOption, ...connectionOptions },
  examples: [["$0 move throttle 50MB/s", "records that producers write meanwhile do not count"]],
  async run(args) {
    const bytesPerSecond = rateFrom(args.rate);
    await withQuire(args, ({ admin }) => admin.throttleMoves(bytesPerSecond));
    if (args.json) printJson({ bytesPerSecond });
    else print(`Moves run ${throttleText(bytesPerSecond)} from now on.`);
  },
});
