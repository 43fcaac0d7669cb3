import { QuireError } from "../../base/errors.ts";
import { command } from "../command-line/command.ts";
import { selectionFrom, selectionOptions } from "../moves/move-options.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { paragraph, plural, print, printJson } from "../output/print.ts";

const CONTINUING =
  "they are nearly complete, change the number of replicas, or empty a leaving broker. " +
  "To cancel a removal: quire broker resume BROKER";

export const moveCancelCommand = command({
  usage: "move cancel",
  summary: "Cancel moves. Their partitions stay on their present brokers",
  options: {
    ...selectionOptions,
    all: { type: "boolean", default: false, describe: "The moves of all topics" },
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [
    ["$0 move cancel --all", "the cluster does not start them again by itself"],
    ["$0 move cancel --topic orders --partition 3", "one move"],
  ],
  async run(args) {
    const { topic, ...partition } = selectionFrom(args);
    if (args.all === (topic !== undefined))
      throw new QuireError("INVALID_FIELD", "name the moves to cancel with either --topic or --all");
    const result = await withQuire(args, ({ admin }) =>
      admin.cancelMoves(topic === undefined ? "all" : { topic, ...partition }),
    );
    if (args.json) return printJson(result);
    const { cancelled, continuing } = result;
    print(cancelled + continuing === 0 ? "There is no such move." : `Cancelled ${plural(cancelled, "move")}.`);
    if (continuing > 0)
      print(paragraph(`Not cancelled: ${plural(continuing, "move")}. Moves continue if ${CONTINUING}`));
  },
});
