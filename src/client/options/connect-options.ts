import { assert } from "../../base/assert.ts";
import { isTlsUrl, parseBrokerAddress, splitAddresses } from "../../base/broker-address.ts";
import { KIB, limits, MIB } from "../../base/limits.ts";
import { checkProducerName } from "../../base/names.ts";
import { type Logger, silentLogger } from "../../base/ports.ts";
import { Acks, type AcksName, Compression, type CompressionName } from "../../base/records/record-batch.ts";
import type { ThrottleEvent } from "../connection/throttle-dial.ts";
import { checkNames, checkNumber, type NumberOption, refuse } from "./option-checks.ts";
import { type ResolvedSecurity, resolveSecurity, SECURITY_NAMES, type SecurityOptions } from "./security-options.ts";

/**
 * The numeric options with their defaults and limits. Each comment repeats these numbers, because editors show users
 * only the comment. A test compares the comments with the code.
 */
const NUMBERS = {
  /**
   * Time limit in milliseconds from the `send` call until the record is acknowledged, including all waits and retries.
   * Default 30,000; 100 to 3,600,000.
   */
  deliveryTimeoutMs: { value: 30_000, min: 100, max: 3_600_000 },
  /**
   * Time limit in milliseconds for most requests that change nothing, including retries. Also limits each single
   * attempt to send a batch or to commit offsets. Default 10,000; 100 to 300,000.
   */
  requestTimeoutMs: { value: 10_000, min: 100, max: 300_000 },
  /**
   * Time limit in milliseconds for a request that changes topics, consumer groups or the cluster, including retries.
   * Also limits how long `consume` waits to join its group. Default 30,000; 100 to 600,000.
   */
  adminTimeoutMs: { value: 30_000, min: 100, max: 600_000 },
  /** Time limit in milliseconds for `connect`. Default 10,000; 100 to 600,000. */
  connectTimeoutMs: { value: 10_000, min: 100, max: 600_000 },
  /**
   * Time in milliseconds that a batch waits for more records when no other batch of its partition is in flight. Default
   * 0; 0 to 10,000. If records with neither a key nor a chosen partition fill a batch within 5 ms, the next batches
   * wait up to 5 ms even if this value is lower.
   */
  lingerMs: { value: 0, min: 0, max: 10_000 },
  /** The size in bytes at which a batch is full, before compression. Default 262,144; 1,024 to 2,097,152. */
  batchBytes: { value: 256 * KIB, min: KIB, max: limits.batchBytes },
  /**
   * The size in bytes at which a batch without keys is full while twice as many bytes of its topic are unacknowledged.
   * It has no effect below `batchBytes`, or if `sendDelayTargetMs` is 0. Default 524,288; 1,024 to 2,097,152. If only
   * `batchBytes` is set, that is the default.
   */
  fullSpeedBatchBytes: { value: 512 * KIB, min: KIB, max: limits.batchBytes },
  /**
   * The size in bytes at which a batch of a transaction is full. Default 1,048,576; 1,024 to 2,097,152. If only
   * `batchBytes` is set, that is the default.
   */
  transactionBatchBytes: { value: MIB, min: KIB, max: limits.batchBytes },
  /**
   * The maximum number of batches in flight per partition. Default 5; 1 to 100. With idempotence, values above 5 are
   * refused, because brokers recognise only the retries of the last 5 batches.
   */
  inFlightBatchesMax: { value: 5, min: 1, max: 100 },
  /**
   * The size in bytes of the send buffer, which holds records until they are acknowledged or rejected. While the buffer
   * is full, `send` waits. Default 33,554,432; 1,048,576 to 4,294,967,296.
   */
  bufferBytesMax: { value: 32 * MIB, min: MIB, max: 4096 * MIB },
  /**
   * The maximum number of `send` calls that wait for room in the send buffer. Further calls are rejected with
   * BUFFER_FULL. Default 10,000; 0 to 10,000,000.
   */
  sendsWaitingMax: { value: 10_000, min: 0, max: 10_000_000 },
  /**
   * The time in milliseconds that `sendAll` may add to each acknowledgement by sending faster than the brokers write.
   * It takes values only as fast as this target allows. With 0, it fills the whole send buffer. `send` never waits for
   * this target. Default 70; 0 to 60,000.
   */
  sendDelayTargetMs: { value: 70, min: 0, max: 60_000 },
  /**
   * The pause in milliseconds before the first retry. It doubles with each retry, and half of it is random. Default 20;
   * 1 to 60,000.
   */
  retryDelayMsMin: { value: 20, min: 1, max: 60_000 },
  /**
   * The longest pause in milliseconds between retries, unless a broker asks for a longer one. Default 1,000; 1 to
   * 60,000.
   */
  retryDelayMsMax: { value: 1_000, min: 1, max: 60_000 },
  /**
   * Time in milliseconds without an answer from a leader after which the client asks other brokers for the current
   * leader. A broker that does not answer a health check in this time counts as hung. Default 1,000; 50 to 60,000.
   */
  stallMs: { value: 1_000, min: 50, max: 60_000 },
  /**
   * The approximate number of bytes that each broker sends in advance to a reader, or to a consumer for each of its
   * topics. Default 4,194,304; 65,536 to 1,073,741,824.
   */
  readAheadBytes: { value: 4 * MIB, min: 64 * KIB, max: 1024 * MIB },
  /**
   * Time in milliseconds without a message from the broker after which the client reopens a stream. Brokers normally
   * send a message at least every 5 s. Default 12,500; 100 to 600,000.
   */
  silenceMs: { value: 2.5 * limits.streamHeartbeatMs, min: 100, max: 600_000 },
  /** The interval in milliseconds of HTTP/2 pings, which detect dead connections. Default 3,000; 100 to 600,000. */
  keepaliveTimeMs: { value: 3_000, min: 100, max: 600_000 },
  /**
   * Time in milliseconds without an answer to a ping after which the client closes the connection. Grows on slow links.
   * Default 3,000; 100 to 600,000.
   */
  keepaliveTimeoutMs: { value: 3_000, min: 100, max: 600_000 },
} as const satisfies Record<string, NumberOption>;

type NumberOptions = { readonly [Name in keyof typeof NUMBERS]: number };

/** The options of `connect`. Only `brokers` is required. */
export interface ConnectOptions extends Partial<NumberOptions>, SecurityOptions {
  /**
   * The addresses of 1 to 100 brokers: `host:port`, a host with the default port 9701, or a URL such as
   * `grpcs://host:port`. The client learns the addresses of all other brokers from these.
   */
  readonly brokers: readonly string[];
  /**
   * Whether the client connects to each broker at its advertised address. With `false`, it connects only to the
   * addresses in `brokers`, such as a load balancer or a forwarded port, and the brokers pass its calls on to each
   * other. That costs a further hop. Default: true.
   */
  readonly direct?: boolean;
  /**
   * The rack or zone of this client, as in the brokers' setting `rack`. Readers, tables and consumers then read from a
   * replica in this rack, and from the leader while none can serve them. Default: none.
   */
  readonly rack?: string | undefined;
  /**
   * Determines when a broker acknowledges records.
   * - `quorum` (default): when W replicas (the topic's `writeQuorum`) have them on disk.
   * - `leader`: when the leader has them on disk. They are lost if the leader is lost before it has replicated them.
   * - `none`: immediately, before they are on any disk. Later failures are not reported.
   */
  readonly acks?: AcksName;
  /**
   * The compression of the batches that this client sends. Default: `none`. Batches below 1 KiB, and those that
   * compression would not shrink, are sent uncompressed. Without the package `lz4-napi`, `lz4` runs on the main
   * thread.
   */
  readonly compression?: CompressionName;
  /**
   * Whether a record that is sent again after a failure is still written only once. Brokers recognise retries by a
   * sequence number in each batch. Default: true, or false with `acks: "none"`.
   */
  readonly idempotence?: boolean;
  /**
   * The name of this client as a producer: 1 to 249 of the characters `a-z 0-9 . _ -`. When a client with a name begins
   * to send, it fences earlier clients with the same name: their sends are rejected with PRODUCER_FENCED. Requires
   * idempotence. Default: no name.
   */
  readonly producer?: string;
  /**
   * Whether the client resends records that may have been written. Has no effect with idempotence.
   * - `true` (default): it resends them, so they can be written twice.
   * - `false`: it rejects them with WRITE_OUTCOME_UNKNOWN.
   */
  readonly retryUnknown?: boolean;
  /**
   * Whether the client creates OpenTelemetry spans for sent and consumed records, and adds their context to the headers
   * of records. Has no effect unless the program has registered a tracer provider. Default: true.
   */
  readonly tracing?: boolean;
  /**
   * Called when a quota delays or refuses requests of this client, or holds back records for it. The client waits and
   * retries on its own.
   */
  readonly onThrottle?: ((event: ThrottleEvent) => void) | undefined;
  /** Receives the client's log messages. Default: no logger. */
  readonly logger?: Logger;
  /** Cancels `connect`, which then rejects with the signal's reason. Has no effect after the client is connected. */
  readonly signal?: AbortSignal;
}

/** The options of `connect` after `resolveOptions` has added the defaults. */
export type ClientOptions = Required<Omit<ConnectOptions, "signal" | keyof SecurityOptions>> & ResolvedSecurity;

const CONNECT_NAMES = [
  "brokers",
  "direct",
  "rack",
  "acks",
  "compression",
  "idempotence",
  "producer",
  "retryUnknown",
  "tracing",
  "onThrottle",
  "logger",
  "signal",
  ...SECURITY_NAMES,
  ...Object.keys(NUMBERS),
];

/**
 * Checks the options and adds the defaults.
 *
 * @throws QuireError INVALID_SETTING, ENCRYPTION_REQUIRED, or INVALID_NAME for the name of the producer
 */
export function resolveOptions(given: ConnectOptions): ClientOptions {
  checkNames("connect", given, CONNECT_NAMES);
  const numbers: Record<string, number> = {};
  for (const [name, option] of Object.entries(NUMBERS))
    numbers[name] = checkNumber(name, given[name as keyof NumberOptions] ?? option.value, option);
  const { batchBytes, fullSpeedBatchBytes, transactionBatchBytes } = numbers as NumberOptions;
  const seeds = resolveBrokers(given.brokers, given.tls);
  const resolved: ClientOptions = {
    ...(numbers as NumberOptions),
    fullSpeedBatchBytes: Math.max(batchBytes, given.fullSpeedBatchBytes ?? given.batchBytes ?? fullSpeedBatchBytes),
    transactionBatchBytes: given.transactionBatchBytes ?? given.batchBytes ?? transactionBatchBytes,
    brokers: seeds.brokers,
    direct: given.direct ?? true,
    rack: given.rack === "" ? undefined : given.rack,
    ...resolveSecurity(seeds.tls ? { ...given, tls: true } : given),
    acks: given.acks ?? "quorum",
    compression: given.compression ?? "none",
    idempotence: given.idempotence ?? given.acks !== "none",
    producer: given.producer ?? "",
    retryUnknown: given.retryUnknown ?? true,
    tracing: given.tracing ?? true,
    onThrottle: given.onThrottle,
    logger: given.logger ?? silentLogger,
  };
  if (!Object.hasOwn(Acks, resolved.acks))
    refuse("acks", `acks is ${JSON.stringify(resolved.acks)}; use one of ${Object.keys(Acks).join(", ")}`);
  if (!Object.hasOwn(Compression, resolved.compression)) {
    refuse(
      "compression",
      `compression is ${JSON.stringify(resolved.compression)}; use one of ${Object.keys(Compression).join(", ")}`,
    );
  }
  if (typeof resolved.direct !== "boolean")
    refuse("direct", `direct is ${JSON.stringify(resolved.direct)}; use true or false`);
  if (resolved.rack !== undefined && (typeof resolved.rack !== "string" || resolved.rack.length > limits.rackLength))
    refuse("rack", `rack is ${JSON.stringify(resolved.rack)}; use a name of at most ${limits.rackLength} characters`);
  if (typeof resolved.tracing !== "boolean")
    refuse("tracing", `tracing is ${JSON.stringify(resolved.tracing)}; use true or false`);
  if (resolved.onThrottle !== undefined && typeof resolved.onThrottle !== "function")
    refuse("onThrottle", "onThrottle must be a function");
  checkIdempotence(resolved);
  if (resolved.retryDelayMsMin > resolved.retryDelayMsMax) {
    refuse(
      "retryDelayMsMin",
      `retryDelayMsMin ${resolved.retryDelayMsMin} is above retryDelayMsMax ${resolved.retryDelayMsMax}`,
    );
  }
  return resolved;
}

assert(
  NUMBERS.inFlightBatchesMax.value <= limits.producerBatchesKept,
  "a partition remembers all batches that are in flight",
);

function checkIdempotence({ idempotence, producer, acks, inFlightBatchesMax }: ClientOptions): void {
  if (typeof idempotence !== "boolean")
    refuse("idempotence", `idempotence is ${JSON.stringify(idempotence)}; use true or false`);
  if (typeof producer !== "string") refuse("producer", `producer is ${JSON.stringify(producer)}; use a name`);
  if (producer !== "") checkProducerName(producer);
  if (producer !== "" && !idempotence)
    refuse(
      "producer",
      `producer is ${producer}, but a producer name requires idempotence; do not set idempotence or acks`,
    );
  if (!idempotence) return;
  if (acks === "none")
    refuse("idempotence", "idempotence requires acknowledgements; do not set idempotence, or set acks to quorum");
  if (inFlightBatchesMax > limits.producerBatchesKept) {
    refuse(
      "inFlightBatchesMax",
      `inFlightBatchesMax is ${inFlightBatchesMax}; brokers remember the last ${limits.producerBatchesKept} ` +
        `batches of a producer: use at most ${limits.producerBatchesKept}, or idempotence: false`,
    );
  }
}

const BROKERS_MAX = 100;

/**
 * Returns the addresses as `host:port`, and the option `tls` if a URL implies it.
 *
 * @throws QuireError INVALID_SETTING
 */
function resolveBrokers(
  given: unknown,
  tls: SecurityOptions["tls"],
): { readonly brokers: readonly string[]; readonly tls?: true } {
  const texts: unknown[] = [given].flat();
  const words = texts.every((text) => typeof text === "string") ? texts.flatMap(splitAddresses) : [];
  if (words.length === 0 || words.length > BROKERS_MAX)
    refuse("brokers", `brokers must be 1 to ${BROKERS_MAX} addresses in the form host:port`);
  // This check comes first, because the others quote the address.
  if (words.some((word) => word.includes("@")))
    refuse("brokers", "a broker address is host:port, without credentials; use the options user and password");
  const addresses = words
    .map(parseBrokerAddress)
    .map((parsed) => ("address" in parsed ? parsed.address : refuse("brokers", parsed.problem)));
  const tlsUrl = words.find(isTlsUrl);
  if (tlsUrl !== undefined && tls === false)
    refuse("tls", `broker address ${tlsUrl} asks for TLS, which is turned off; set tls, or give host:port`);
  return { brokers: [...new Set(addresses)], ...(tlsUrl !== undefined && !tls && { tls: true }) };
}
