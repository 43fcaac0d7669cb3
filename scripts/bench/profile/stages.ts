/** Decides to which stage and to which site a stack belongs. */
import type { Frame } from "./source-files.ts";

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
 * The first rule that fits a frame gives its stage. Code that serves several stages has no rule, such as checksums,
 * buffers, metrics and Node's streams: it belongs to the stage of its caller.
 */
const RULES: readonly Rule[] = [
  ["garbage collection", /^$/, /^\(garbage collector\)$/],
  ["Node's native code", /^$/, /^\(program\)$/],
  ["load", /^(tools\/bench\/(?!probes)|scripts\/bench\/(?!profile))/],
  ["queues", /^(core\/broker|server\/routing|api)\/queues\/|^client\/queue\//],
  ["transactions", /^(core\/broker|server\/routing|api)\/transactions\/|^client\/transaction\//],
  ["MQTT packets", /^protocols\/mqtt\/listener\//],
  ["MQTT routing", /^protocols\/mqtt\/service\//],
  ["MQTT state", /^protocols\/mqtt\/state\//],
  ["RocketMQ", /^protocols\/rocketmq\//],
  ["decode", /^(wire\/codecs|core\/links)\/[\w-]+-codec\.ts$/, /^(read|decode|deserialize)/],
  ["decode", /^client\/(read\/received-record|compression\/body-decompressor)/],
  ["encode", /^(wire\/codecs|core\/links)\/[\w-]+-codec\.ts$/, /^(write|encode|serialize)/],
  ["encode", /^client\/(produce\/outgoing-batch|compression\/batch-compressor)/],
  ["check", /^(core\/broker\/(write\/check-batch|producers\/)|api\/(validate|security\/)|server\/security\/)/],
  ["answer", /^(api\/produce-stream|core\/broker\/write\/produce)\.ts$/, /answer|success|refusal|flush|settle/i],
  ["answer", /^(api\/append-answer|core\/replica\/(waiting-proposals|pending-requests))/],
  ["receive", /^(api\/produce-stream|core\/links\/incoming-stream)/],
  ["receive", /^core\/links\//, /^#?(received|onMessage)/],
  ["apply", /^core\/(replica\/applie[rd]|broker\/partition\/partition-(state|snapshot))/],
  [
    "read",
    /^(core\/broker\/(read\/|readable-range)|api\/(subscri|fetch)|server\/routing\/fetch|client\/(read|consume)\/)/,
  ],
  // Both replication and consumers read the log, so reads belong to their callers. Appends to the cache have a caller
  // in storage.
  ["append", /^core\/storage\/(?!cache\/|disk\/direct-read|segments\/(log-read|segment-walk|segmented-log))/],
  ["append", /^core\/storage\//, /append/i],
  [
    "append",
    /^(core\/(broker\/(write\/produce|merge\/)|replica\/frames)|server\/routing\/append|client\/(produce\/(?!produce-connection)|topic\.ts))/,
  ],
  ["replicate", /^core\/(consensus|replica)\//],
  [
    "send",
    /^(core\/links\/(peer-(link|network|outbox)|outgoing-stream)|wire\/server\/write-together|client\/produce\/produce-connection)/,
  ],
  ["receive", /^npm:@grpc\/grpc-js\/stream-decoder/],
  [
    "send",
    /^(node:(net|internal\/(stream|http2))|npm:@grpc\/)/,
    /^(_?writev?|writev?Generic|afterWrite\w*|onWriteComplete|sendMessage\w*)$/,
  ],
];

/** For stacks that no rule fits: callbacks of Node for sockets and files, before they reach code with a rule. */
const LAST_RESORTS: readonly Rule[] = [
  [
    "receive",
    /^(npm:@grpc\/|node:internal\/(stream_base_commons|streams\/readable|http2\/)|server\/listener\/grpc\/server-stream)/,
  ],
  ["append", /^(core\/storage\/|node:(internal\/)?fs)/],
];

/** Helpers whose callers say more than they do. */
const HELPERS = /^(base\/|wire\/(protobuf\/proto-|kafka-batches\/growing-bytes)|core\/storage\/cache\/frame-memory)/;
const PROBES = /^(scripts\/bench\/profile|tools\/bench\/probes)\//;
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
export const stageOf = (stack: readonly Frame[]): Stage =>
  firstFit(stack, RULES) ?? firstFit(stack, LAST_RESORTS) ?? "other code";

const shown = ({ file, name }: Frame): string =>
  file === "" ? name : `${name} (${file.replace(/^npm:(@[^/]+\/)?/, "")})`;

/**
 * Names the innermost function of Quire or of a package. If that is a helper, or has called Node, the name begins with
 * the function that it has called.
 */
export function siteOf(stack: readonly Frame[]): string {
  const frames = stack.filter(({ file }) => !PROBES.test(file));
  const [innermost] = frames;
  if (innermost === undefined) return "(unknown)";
  const site = frames.find(({ file }) => !BELOW_SITES.test(file) && !HELPERS.test(file)) ?? innermost;
  return site === innermost ? shown(site) : `${innermost.name} < ${shown(site)}`;
}
