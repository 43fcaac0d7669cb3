import { constants, createReadStream, fstatSync, openSync, statSync } from "node:fs";
import { Socket } from "node:net";
import type { Readable } from "node:stream";
import { QuireError } from "../../base/errors.ts";
import { ifGiven } from "../../base/if-given.ts";
import { queueLimits } from "../../base/limits.ts";
import { systemClock } from "../../base/system-ports.ts";
import { formatBytes } from "../../base/text/exact-units.ts";
import { command } from "../command-line/command.ts";
import { ExitCode } from "../command-line/exit-codes.ts";
import { interruption } from "../command-line/signals.ts";
import { readInput } from "../documents/read-input.ts";
import { encodingNamed } from "../lines/decode-text.ts";
import { LineSender, type LineSenderOptions } from "../lines/line-sender.ts";
import type { LineFormat } from "../lines/parse-line.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { inputChoicesOf, inputOptions } from "../options/input-options.ts";
import { durationWithin, priorityOf, priorityOption } from "../options/job-options.ts";
import { sendJobOptions, sendJobOptionsOf } from "../options/send-job-options.ts";
import { compressionOption, jsonOption, topicArgument } from "../options/shared-options.ts";
import { plural, printJson, printMessage } from "../output/print.ts";
import type { ProgressBar } from "../output/progress-bar.ts";

export const produceCommand = command({
  usage: "produce <topic>",
  summary: "Send lines, CSV rows or the elements of a JSON array as records",
  positionals: topicArgument,
  options: {
    file: {
      type: "string",
      alias: "f",
      requiresArg: true,
      describe: "Read this file instead of standard input, which is -",
    },
    ...inputOptions,
    encoding: {
      type: "string",
      requiresArg: true,
      describe:
        "Encoding of a text without a byte-order mark, such as windows-1252. Default: utf-8. " +
        "binary: send bytes unchanged",
    },
    "key-field": {
      type: "string",
      requiresArg: true,
      conflicts: "key-separator",
      describe: "This field of each JSON object, or this column, is the key; numbers stay as they are written",
    },
    "key-separator": {
      type: "string",
      requiresArg: true,
      describe: "The text before this separator is the key, the text after it the value",
    },
    tombstone: {
      type: "string",
      requiresArg: true,
      describe: "With --key-separator: a value with exactly this text is sent as a tombstone, which deletes its key",
    },
    records: {
      type: "boolean",
      default: false,
      describe: "Lines are records as quire consume --json prints them, with keys, headers and times",
    },
    partition: {
      type: "number",
      requiresArg: true,
      describe: "Send all records to this partition. Default: the key decides",
    },
    ...priorityOption,
    delay: {
      type: "string",
      requiresArg: true,
      describe: "Queue groups run the records after this time, such as 10min. Other readers get them at once",
    },
    ...sendJobOptions,
    compression: compressionOption,
    producer: {
      type: "string",
      requiresArg: true,
      describe: "Name of this producer. A running producer with the same name is fenced: it can no longer send",
    },
    "dry-run": {
      type: "boolean",
      default: false,
      describe: "Print the values instead of sending them. Needs no cluster",
    },
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [
    ["seq 10 | $0 produce numbers", "ten records"],
    ["$0 produce orders --file orders.jsonl --key-field customer", "the orders of each customer stay in order"],
    ["$0 produce orders --file orders.csv --dry-run", "see the JSON objects that the rows become"],
    ["echo 'k:v' | $0 produce orders --key-separator :", "a record with key k and value v"],
    ["echo 'k:null' | $0 produce prices --key-separator : --tombstone null", "delete key k from a compacted topic"],
    ["$0 produce emails --file reminders.jsonl --priority 5 --delay 1h", "jobs that are due in an hour"],
    ["$0 consume orders --to-end --json | $0 produce copy --records", "copy a topic"],
    ["$0 produce orders --file export.csv --encoding windows-1252", "records in UTF-8 from a file in another encoding"],
  ],
  async run(args) {
    const format = lineFormat(args["key-field"], args["key-separator"], args.records, args.tombstone);
    const encoding = args.encoding === undefined ? undefined : inputEncoding(args.encoding, format);
    const shared = {
      ...ifGiven("partition", args.partition),
      ...ifGiven("priority", priorityOf(args.priority)),
      ...ifGiven("delayMs", durationWithin("delay", args.delay, { min: 0, max: queueLimits.delayMs })),
      ...sendJobOptionsOf(args),
    };
    const choices = inputChoicesOf(args, format);
    const source = openSource(args.file);
    const interrupted = interruption();
    const onChecked = (bytes: number): void => {
      source.totalBytes = bytes;
    };
    const read = (input: Readable) =>
      readInput(input, {
        ...choices,
        fileName: source.name,
        format,
        encoding,
        interrupted,
        say: printMessage,
        onChecked,
      });
    if (args["dry-run"]) return await printValues(source, { format, read }, interrupted);
    const { showProgressBar } = await import("../output/progress-bar.ts");
    let startMs = 0;
    const progress = showProgressBar(source.name);
    try {
      const sender = await withQuire(
        args,
        async (quire) => {
          const topic = quire.topic<Uint8Array | null>(args.topic);
          const made = new LineSender({
            format,
            read,
            send: ({ value, ...options }) => topic.send(value, { ...shared, ...options }),
            onFailure: printMessage,
            onProgress: (sending) => updateProgress(progress, sending, source),
          });
          startMs = systemClock.monotonicMs();
          await made.sendAll(source.stream, interrupted).catch((thrown: unknown) => {
            // An earlier fatal error, such as a missing topic, is reported instead of this one.
            made.fatalError ??= thrown instanceof QuireError ? thrown : cannotRead(source.name, thrown);
          });
          return made;
        },
        interrupted,
        { compression: args.compression, ...(args.producer === undefined ? {} : { producer: args.producer }) },
      );
      progress.stop();
      report(sender, systemClock.monotonicMs() - startMs, args.json);
      if (sender.fatalError !== undefined) throw sender.fatalError;
    } finally {
      progress.stop();
      source.stream.destroy();
    }
  },
});

async function printValues(
  source: Source,
  reading: Pick<LineSenderOptions, "format" | "read">,
  interrupted: AbortSignal,
): Promise<void> {
  const print = (line: Buffer) =>
    new Promise((written) => process.stdout.write(Buffer.concat([line, Buffer.from("\n")]), written));
  const sender = new LineSender({
    ...reading,
    send: ({ value }) => print(value ?? Buffer.from("null")),
    onFailure: printMessage,
    onProgress() {},
  });
  try {
    await sender.sendAll(source.stream, interrupted);
  } catch (thrown) {
    throw thrown instanceof QuireError ? thrown : cannotRead(source.name, thrown);
  } finally {
    source.stream.destroy();
  }
  if (sender.failed > 0) process.exitCode = ExitCode.failed;
}

/** @throws QuireError INVALID_FIELD */
function lineFormat(
  field: string | undefined,
  separator: string | undefined,
  areRecords: boolean,
  tombstone: string | undefined,
): LineFormat {
  if (tombstone !== undefined && separator === undefined) {
    throw new QuireError(
      "INVALID_FIELD",
      '--tombstone needs --key-separator; with --records, a tombstone has "value": null',
    );
  }
  if (areRecords) {
    if (field === undefined && separator === undefined) return { kind: "record" };
    throw new QuireError(
      "INVALID_FIELD",
      "with --records, each line contains its key; leave out --key-field and --key-separator",
    );
  }
  if (field !== undefined) return { kind: "field", field };
  if (separator === "") throw new QuireError("INVALID_FIELD", "--key-separator is empty; give at least one character");
  return separator === undefined
    ? { kind: "value" }
    : { kind: "separator", separator, ...(tombstone !== undefined && { tombstone: Buffer.from(tombstone) }) };
}

/** @throws QuireError INVALID_FIELD */
function inputEncoding(name: string, format: LineFormat): string {
  if (name.toLowerCase() !== "binary") return encodingNamed(name);
  if (format.kind === "field" || format.kind === "record") {
    throw new QuireError("INVALID_FIELD", "the lines are JSON, which is text; leave out --encoding binary");
  }
  return "binary";
}

interface Source {
  readonly name: string;
  readonly stream: Readable;
  /** 0 if the size is unknown. */
  totalBytes: number;
}

/** @throws QuireError INVALID_FIELD */
function openSource(file: string | undefined): Source {
  if (file === undefined || file === "-") {
    if (process.stdin.isTTY === true) printMessage("Type one record per line. Ctrl-D ends the input.");
    return { name: "standard input", stream: process.stdin, totalBytes: 0 };
  }
  try {
    // A read of a file cannot be cancelled, so Ctrl-C would wait for the writer of a pipe. Other systems do not report
    // the end of a named pipe to a socket.
    if (process.platform === "linux" && statSync(file).isFIFO()) {
      return {
        name: file,
        stream: new Socket({ fd: openSync(file, constants.O_RDONLY | constants.O_NONBLOCK), writable: false }),
        totalBytes: 0,
      };
    }
    // A stream that opens the file itself would fail while the client connects, before anything listens for its errors.
    const fd = openSync(file, "r");
    return {
      name: file,
      stream: createReadStream(file, { fd, highWaterMark: 256 * 1024 }),
      totalBytes: fstatSync(fd).size,
    };
  } catch (thrown) {
    throw cannotRead(file, thrown);
  }
}

function cannotRead(name: string, thrown: unknown): QuireError {
  const message = thrown instanceof Error ? thrown.message : String(thrown);
  // Removes the code and the system call from a message such as `ENOENT: no such file or directory, stat '/a'`.
  const [, problem = message] = /^[A-Z]+: (.+), \w+(?: '.*')?$/.exec(message) ?? [];
  return new QuireError("INVALID_FIELD", `cannot read ${name}: ${problem}`);
}

function updateProgress(progress: ProgressBar, { acknowledged, bytes }: LineSender, { totalBytes }: Source): void {
  const share = totalBytes === 0 ? undefined : bytes / totalBytes;
  progress.update(share, () => {
    const records = plural(acknowledged, "record");
    return share === undefined
      ? `${records}  ${Math.round(bytes / 1024).toLocaleString("en")} KiB`
      : `${Math.floor(Math.min(1, share) * 100)}%  ${records} of ${formatBytes(totalBytes)}`;
  });
}

function report({ acknowledged, failed, bytes }: LineSender, elapsedMs: number, json: boolean): void {
  if (failed > 0) process.exitCode = ExitCode.failed;
  if (json) {
    printJson({ acknowledged, failed, bytes, elapsedMs: Math.round(elapsedMs) });
    return;
  }
  const seconds = Math.max(elapsedMs, 1) / 1000;
  const rate = `${Math.round(acknowledged / seconds).toLocaleString("en")}/s`;
  const failures = failed > 0 ? `, ${failed.toLocaleString("en")} failed` : "";
  printMessage(`${plural(acknowledged, "record")} acknowledged in ${seconds.toFixed(1)} s (${rate})${failures}`);
}
