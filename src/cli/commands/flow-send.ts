import type { FlowResult } from "../../client/index.ts";
import { formatPlace } from "../../console/web/model/queues.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { readJsonFile } from "../options/read-json-file.ts";
import { jsonOption } from "../options/shared-options.ts";
import { plural, print, printJson } from "../output/print.ts";
import { flowOfJson } from "../queues/flow-of-json.ts";

const WORDS = {
  content: "a flow as JSON",
  remedy: "see the example in quire flow send --help",
  sizeRemedy: "divide the flow into smaller ones",
};

export const flowSendCommand = command({
  usage: "flow send <file>",
  summary: "Send a tree of jobs, as a whole or not at all",
  positionals: {
    file: {
      type: "string",
      demandOption: true,
      describe: "JSON with the fields of sendFlow, and with names of topics",
    },
  },
  options: { ...jsonOption, ...connectionOptions },
  examples: [
    [
      "$0 flow send report.json",
      '{ "topic": "reports", "group": "render", "value": "May", "children": [\n' +
        '#   { "topic": "queries", "group": "sql", "value": "sales", "onFailure": "hold" } ] }',
    ],
  ],
  async run(args) {
    const json = await readJsonFile(args.file, WORDS);
    await withQuire(args, async (quire) => {
      const flow = flowOfJson(json, (name) => quire.topic(name));
      const sent = await quire.sendFlow(flow);
      if (args.json) return printJson(sent);
      print(
        `Sent ${plural(countOf(sent), "job")}. ` +
          `See quire flow show ${flow.group} --topic ${flow.topic.name} --job ${formatPlace(sent)}`,
      );
    });
  },
});

const countOf = ({ children }: FlowResult): number => children.reduce((sum, child) => sum + countOf(child), 1);
