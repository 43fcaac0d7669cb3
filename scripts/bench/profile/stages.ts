/** Decides to which stage and to which site a stack belongs. */
import type { Frame } from "./source-files.js";

/** In the order of the output. */
export const STAGES = [
  "receive",
  "decode",
  "check",
  "append",
  "replicate",
  "apply",
  "answer",
  "read",
  "encode",
  "send",
  "queues",
  "transactions",
  "MQTT packets",
  "MQTT routing",
  "MQTT state",
  "RocketMQ",
  "load",
  "other code",
  "Node's native code",
  "garbage collection",
] as const;

export type Stage = (typeof STAGES)[number];

type Rule = readonly [stage: Stage, file: RegExp, name?: RegExp];

/**
 * The first rule that fits a frame gives its stage. Code that serves several stages has no rule, such as checksums, buffers, metrics and Node's streams: it
 * belongs to the stage of its caller.
 */
const RULES: readonly Rule[] = [
  ["garbage collection", /^$/, /^\(garbage collector\)$/],
  ["Node's native code", /^$/, /^\(program\)$/],
  ["load", /^(bench\/(?!probes)|scripts\/bench\/(?!profile))/],
  ["queues", /^(broker|routing|protocols\/grpc)\/queues\/|^client\/queue\//],
  ["transactions", /^(broker|routing|protocols\/grpc)\/transactions\/|^client\/transaction\//],
  ["MQTT packets", /^protocols\/mqtt\//],
  ["MQTT routing", /^routing\/mqtt\//],
  ["MQTT state", /^broker\/mqtt\//],
  ["RocketMQ", /^protocols\/rocketmq\//],
  ["decode", /^(wire\/codecs|links)\/[\w-]+-codec\.ts$/, /^(read|decode|deserialize)/],
  ["decode", /^client\/(read\/received-record|compression\/body-decompressor)/],
  ["encode", /^(wire\/codecs|links)\/[\w-]+-codec\.ts$/, /^(write|encode|serialize)/],
  ["encode", /^client\/(produce\/outgoing-batch|compression\/batch-compressor)/],
  ["check", /^(broker\/(write\/check-batch|producers\/)|protocols\/grpc\/(validate|security\/)|security\/)/],
  ["answer", /^(protocols\/grpc\/produce-stream|broker\/write\/produce)\.ts$/, /answer|success|refusal|flush|settle/i],
  ["answer", /^(protocols\/grpc\/append-answer|replica\/(waiting-proposals|pending-requests))/],
  ["receive", /^(protocols\/grpc\/produce-stream|links\/incoming-stream)/],
  ["receive", /^links\//, /^#?(received|onMessage)/],
  ["apply", /^(replica\/applie[rd]|broker\/partition\/partition-(state|snapshot))/],
  ["read", /^(broker\/(read\/|readable-range)|protocols\/grpc\/(subscri|fetch)|routing\/fetch|client\/(read|consume)\/)/],
  // Both replication and consumers read the log, so reads belong to their callers. Appends to the cache have a caller in storage.
  ["append", /^storage\/(?!cache\/|disk\/direct-read|segments\/(log-read|segment-walk|segmented-log))/],
  ["append", /^storage\//, /append/i],
  ["append", /^(broker\/(write\/produce|merge\/)|routing\/append|replica\/frames|client\/(produce\/(?!produce-connection)|topic\.ts))/],
  ["replicate", /^(consensus|replica)\//],
  ["send", /^(links\/(peer-(link|network|outbox)|outgoing-stream)|wire\/server\/write-together|client\/produce\/produce-connection)/],
  ["receive", /^npm:@grpc\/grpc-js\/stream-decoder/],
  ["send", /^(node:(net|internal\/(stream|http2))|npm:@grpc\/)/, /^(_?writev?|writev?Generic|afterWrite\w*|onWriteComplete|sendMessage\w*)$/],
];

/** For stacks that no rule fits: callbacks of Node for sockets and files, before they reach code with a rule. */
const LAST_RESORTS: readonly Rule[] = [
  ["receive", /^(npm:@grpc\/|node:internal\/(stream_base_commons|streams\/readable|http2\/)|listener\/grpc\/server-stream)/],
  ["append", /^(storage\/|node:(internal\/)?fs)/],
];

/** Helpers whose callers say more than they do. */
const HELPERS = /^(base\/|wire\/(protobuf\/(proto-|framing)|kafka-batches\/growing-bytes)|storage\/cache\/frame-memory)/;
const PROBES = /^(scripts\/bench\/profile|bench\/probes)\//;
/** Native code and Node's modules. */
const BELOW_SITES = /^($|node:)/;

function firstFit(stack: readonly Frame[], rules: readonly Rule[]): Stage | undefined {
  for (const { file, name } of stack) {
    const rule = rules.find(([, files, names]) => files.test(file) && (names?.test(name) ?? true));
    if (rule !== undefined) return rule[0];
  }
  return undefined;
}

/** The innermost frame with a rule decides, so a stage does not include the stages that it calls. */
export const stageOf = (stack: readonly Frame[]): Stage => firstFit(stack, RULES) ?? firstFit(stack, LAST_RESORTS) ?? "other code";

const shown = ({ file, name }: Frame): string => (file === "" ? name : `${name} (${file.replace(/^npm:(@[^/]+\/)?/, "")})`);

/** Names the innermost function of Quire or of a package. If that is a helper, or has called Node, the name begins with the function that it has called. */
export function siteOf(stack: readonly Frame[]): string {
  const frames = stack.filter(({ file }) => !PROBES.test(file));
  const [innermost] = frames;
  if (innermost === undefined) return "(unknown)";
  const site = frames.find(({ file }) => !BELOW_SITES.test(file) && !HELPERS.test(file)) ?? innermost;
  return site === innermost ? shown(site) : `${innermost.name} < ${shown(site)}`;
}
