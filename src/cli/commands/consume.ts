import { once } from "node:events";
import { QuireError } from "../../base/errors.ts";
import { systemClock } from "../../base/system-ports.ts";
import type { Consumer, Filter, Quire, ReceivedRecord } from "../../client/index.ts";
import { command } from "../command-line/command.ts";
import { ExitCode } from "../command-line/exit-codes.ts";
import { interruption } from "../command-line/signals.ts";
import { addDecoded, type Decode, type DecodedParts, decodingWith, withDecoded } from "../lines/decoding.ts";
import { formatJsonRecord } from "../lines/json-record.ts";
import { recordFilter } from "../lines/record-filter.ts";
import { type ConnectionArgs, connectionOptions, withQuire } from "../options/connection.ts";
import { filterOf, filterOptions } from "../options/filter-options.ts";
import { OFFSET_VALUES, type OffsetOption, parseOffsetOption } from "../options/offset-option.ts";
import { partitionsOption, topicArgument } from "../options/shared-options.ts";
import { vhostOption, withTopicName } from "../options/vhost-option.ts";
import { printMessage } from "../output/print.ts";
import { ScanCounter } from "../output/scan-counter.ts";
import { filterChangeWarning } from "../status/filter-change.ts";
import { HoldUpNotice } from "../status/hold-up-notice.ts";

export const consumeCommand = command({
  usage: "consume <topic>",
  summary: "Print the records of a topic, one per line, and wait for new ones",
  positionals: topicArgument,
  options: {
    from: { type: "string", requiresArg: true, default: "earliest", describe: `First record: ${OFFSET_VALUES}` },
    ...filterOptions,
    filter: {
      type: "string",
      requiresArg: true,
      describe:
        "Only records with this text in key, value or headers, in any case. " +
        "customer.id=7 also finds JSON values with this field. Downloads all records",
    },
    count: {
      type: "number",
      alias: "n",
      requiresArg: true,
      describe: "Stop after this many records; with --filter, after this many found ones",
    },
    follow: {
      type: "boolean",
      alias: "f",
      default: false,
      describe: "Wait for new records after the last one. This is the default without --to-end",
    },
    "to-end": {
      type: "boolean",
      default: false,
      describe: "Stop at the record that is the last one when the command starts",
    },
    uncommitted: {
      type: "boolean",
      default: false,
      describe: "Do not wait for open transactions; also print their records, and those of aborted ones",
    },
    ...partitionsOption,
    group: {
      type: "string",
      alias: "g",
      requiresArg: true,
      describe:
        "Continue at the committed offsets of this consumer group. A printed record counts as processed. " +
        "--from is for a new group",
    },
    "key-separator": { type: "string", requiresArg: true, describe: "Print the key and this text before the value" },
    tombstone: {
      type: "string",
      requiresArg: true,
      describe: "Print this text for a tombstone, which has no value. Default: nothing, or null with --json",
    },
    json: {
      type: "boolean",
      default: false,
      describe: "Print each record as a JSON object with its key, offset, time and headers",
    },
    registry: {
      type: "string",
      requiresArg: true,
      describe:
        "URL of a schema registry, with USER:PASSWORD@ if it needs a login. " +
        "Prints its Avro, Protobuf and JSON Schema records as JSON",
    },
    ...vhostOption,
    ...connectionOptions,
  },
  examples: [
    ["$0 consume orders", "all records, then new ones"],
    ["$0 consume orders --from latest --json", "new records only, with keys and offsets"],
    ["$0 consume orders --key 'eu.*.#' --where 'amount > 100'", "records that the brokers select by key and headers"],
    ["$0 consume orders --filter c-81 --follow", "records that contain c-81, and new ones as they come"],
    ["$0 consume orders --from 15m --to-end", "the records of the last 15 minutes"],
    ["$0 consume orders --registry http://localhost:8081", "Avro or Protobuf records as JSON"],
    ["$0 consume orders --group billing", "records that the group has not processed yet"],
    ["$0 consume orders --partition 2 --from 1200 --count 1", "the record with offset 1200 of partition 2"],
  ],
  async run(given) {
    const args = await withTopicName(given);
    const from = parseOffsetOption("from", args.from, systemClock.wallMs());
    const countMax = args.count ?? Number.POSITIVE_INFINITY;
    if (countMax < 1) return;
    if (args.follow && args["to-end"])
      throw new QuireError("INVALID_FIELD", "--follow and --to-end exclude each other; give one of them");
    const signal = interruption();
    const plain = plainLine(args["key-separator"], args.tombstone);
    const format = (record: ReceivedRecord<unknown>, decoded: DecodedParts | undefined): Buffer | string => {
      if (decoded === undefined) return args.json ? formatJsonRecord(record) : plain(record);
      return args.json ? addDecoded(formatJsonRecord(record), decoded) : plain(withDecoded(record, decoded));
    };
    const job: Job = {
      ...args,
      selection: filterOf(args),
      from,
      countMax,
      signal,
      decode: args.registry === undefined ? undefined : decodingWith(args.registry),
      print: (record, decoded) => write(format(record, decoded)),
    };
    await (args.group === undefined ? consumeTopic(job) : consumeInGroup(args.group, job));
    // Without --count and --to-end, Ctrl-C is the normal way to end this command.
    const isEndless = args.count === undefined && !args["to-end"];
    if (signal.aborted) process.exitCode = isEndless ? ExitCode.ok : ExitCode.interrupted;
  },
});

interface Job extends ConnectionArgs {
  readonly topic: string;
  readonly from: OffsetOption;
  readonly countMax: number;
  readonly partition: readonly number[] | undefined;
  readonly filter: string | undefined;
  /** The option `filter` of the client, which brokers apply. `filter` above is the search of this command. */
  readonly selection: { readonly filter?: Filter };
  readonly "to-end": boolean;
  readonly uncommitted: boolean;
  readonly signal: AbortSignal;
  readonly decode: Decode | undefined;
  readonly print: (record: ReceivedRecord<unknown>, decoded: DecodedParts | undefined) => Promise<void>;
}

/** Prints the records of a topic. Ends after the last record to print, or when the command is interrupted. */
async function consumeTopic({ topic, from, countMax, partition, filter, signal, print, ...args }: Job): Promise<void> {
  const isFound = filter === undefined ? undefined : recordFilter(filter);
  const scan = isFound && new ScanCounter();
  await withQuire(args, async (quire) => {
    const records = quire.topic(topic).read({
      from,
      signal,
      ...args.selection,
      ...isolationOf(args),
      ...(args["to-end"] && { to: "latest" }),
      ...(partition !== undefined && { partitions: partition }),
    });
    const notice = noticeOf(quire, { ...args, topic, partition, countMax });
    let count = 0;
    try {
      for await (const record of records) {
        notice?.received();
        const decoded = args.decode && (await args.decode(record));
        const isWanted = isFound?.(decoded ? withDecoded(record, decoded) : record) ?? true;
        scan?.count(isWanted);
        if (!isWanted) continue;
        await print(record, decoded);
        count += 1;
        if (count >= countMax) return;
      }
    } catch (thrown) {
      if (!signal.aborted) throw thrown;
    } finally {
      notice?.end();
      scan?.end();
    }
  });
}

/**
 * Prints the records of a topic as a member of a consumer group.
 *
 * @throws QuireError INVALID_FIELD, the errors of `Topic.consume`, or the error that has ended the consumer
 */
async function consumeInGroup(
  group: string,
  { topic, from, countMax, partition, filter, signal, print, ...args }: Job,
): Promise<void> {
  if (filter !== undefined) {
    throw new QuireError(
      "INVALID_FIELD",
      "--group and --filter exclude each other: the records that are not printed would count as processed, too. " +
        "A group can select its records with --key and --where",
    );
  }
  if (from !== "earliest" && from !== "latest") {
    throw new QuireError(
      "INVALID_FIELD",
      "with --group, --from must be earliest or latest; quire group reset moves a group to another offset",
    );
  }
  if (partition !== undefined)
    throw new QuireError(
      "INVALID_FIELD",
      "--group and --partition exclude each other: the group assigns the partitions",
    );
  if (args["to-end"])
    throw new QuireError("INVALID_FIELD", "--group and --to-end exclude each other; use --count instead");
  await withQuire(args, async (quire) => {
    let count = 0;
    let consumer: Consumer | undefined;
    const notice = noticeOf(quire, { ...args, topic, partition, countMax });
    const handler = async (record: ReceivedRecord<unknown>): Promise<void> => {
      notice?.received();
      await print(record, args.decode && (await args.decode(record)));
      count += 1;
      // After `close`, the consumer still commits this record when the handler returns, but processes no other record.
      if (count >= countMax) void consumer?.close();
    };
    try {
      const warning = await filterChangeWarning(quire, group, args.selection.filter, signal);
      consumer = await quire.topic(topic).consume(group, handler, {
        from,
        signal,
        ...args.selection,
        ...isolationOf(args),
        concurrency: 1,
        clientId: `quire consume (${process.pid})`,
      });
      if (warning !== undefined) printMessage(warning);
      if (count >= countMax) void consumer.close();
      await consumer.done;
    } catch (thrown) {
      if (!signal.aborted) throw thrown;
    } finally {
      notice?.end();
    }
  });
}

const isolationOf = ({ uncommitted }: Pick<Job, "uncommitted">) =>
  ({ isolation: uncommitted ? "uncommitted" : "committed" }) as const;

/** A command without an end gets no notice: it is often idle for hours, and each check asks all brokers. */
function noticeOf(
  quire: Quire,
  job: Pick<Job, "topic" | "partition" | "countMax" | "to-end" | "uncommitted">,
): HoldUpNotice | undefined {
  const hasEnd = job["to-end"] || Number.isFinite(job.countMax);
  return hasEnd && !job.uncommitted
    ? new HoldUpNotice(quire, { topic: job.topic, partitions: job.partition })
    : undefined;
}

async function write(line: Buffer | string): Promise<void> {
  if (!process.stdout.write(line)) await once(process.stdout, "drain");
}

type PlainParts = Pick<ReceivedRecord<unknown>, "keyBytes" | "valueBytes" | "isTombstone">;

const NEWLINE = Buffer.from("\n");
const NOTHING = Buffer.alloc(0);

/**
 * Returns a function that formats a record as a line with the unchanged bytes of the value. If `separator` is given,
 * the key and the separator precede the value.
 */
function plainLine(separator: string | undefined, tombstone = ""): (record: PlainParts) => Buffer {
  const marker = Buffer.from(tombstone);
  const shown = ({ valueBytes, isTombstone }: PlainParts): Buffer => valueBytes ?? (isTombstone ? marker : NOTHING);
  if (separator === undefined) return (record) => Buffer.concat([shown(record), NEWLINE]);
  const between = Buffer.from(separator);
  return (record) => Buffer.concat([record.keyBytes ?? NOTHING, between, shown(record), NEWLINE]);
}
