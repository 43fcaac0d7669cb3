import { QuireError } from "../../base/errors.ts";
import type { InputOptions } from "../documents/read-input.ts";
import type { LineFormat } from "../lines/parse-line.ts";

export const inputOptions = {
  format: {
    choices: ["lines", "csv", "json"],
    requiresArg: true,
    describe:
      "A record is a line, a row of a table as a JSON object, or an element of a JSON array. " +
      "Default: by the file's name and first line",
  },
  delimiter: {
    type: "string",
    requiresArg: true,
    describe: "CSV: the character between cells, or tab. Default: detected",
  },
  "header-line": {
    type: "number",
    requiresArg: true,
    describe: "CSV: the line with the names of the columns. Default: detected",
  },
  decimal: {
    choices: ["point", "comma"],
    requiresArg: true,
    describe: "CSV: the decimal mark of numbers. Default: detected",
  },
  text: {
    type: "string",
    array: true,
    requiresArg: true,
    describe: "CSV: this column stays text; can be given several times",
  },
} as const;

interface InputArguments extends Pick<InputOptions, "delimiter" | "decimal" | "encoding"> {
  readonly format?: InputOptions["kind"];
  readonly "header-line"?: number | undefined;
  readonly text?: readonly string[] | undefined;
}

type InputChoices = Pick<InputOptions, "kind" | "hasHeader" | "delimiter" | "headerLine" | "decimal" | "textColumns">;

/** @throws QuireError INVALID_FIELD */
export function inputChoicesOf(args: InputArguments, format: LineFormat): InputChoices {
  const invalid = (message: string) => new QuireError("INVALID_FIELD", message);
  const ofCsv = (["delimiter", "header-line", "decimal", "text"] as const).find((name) => args[name] !== undefined);
  const isBinary = args.encoding?.toLowerCase() === "binary";
  const kind = args.format ?? (ofCsv && "csv");
  if (ofCsv !== undefined && kind !== "csv") throw invalid(`--${ofCsv} is for CSV; leave it out, or use --format csv`);
  const isDocument = kind === "csv" || kind === "json";
  if (isDocument && format.kind === "separator")
    throw invalid("--key-separator is for lines; for CSV and JSON, use --key-field");
  if (isDocument && isBinary) throw invalid("CSV and JSON are text; leave out --encoding binary");
  const delimiter = args.delimiter?.replace(/^(tab|\\t)$/, "\t");
  if (delimiter !== undefined && !/^[^"\r\n]$/u.test(delimiter))
    throw invalid(`--delimiter is ${JSON.stringify(delimiter)}; give one character, or tab`);
  return {
    kind,
    hasHeader: args.format === "csv",
    delimiter,
    headerLine: args["header-line"],
    decimal: args.decimal,
    textColumns: args.text,
  };
}
