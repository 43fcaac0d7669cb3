import { QuireError } from "../../../../base/errors.ts";
import { MIB } from "../../../../base/limits.ts";
import { startSliced } from "../../../../base/scheduler/sliced.ts";
import { formatCount } from "../../../../base/text/format.ts";
import type { ClientSession } from "../../../../server/listener/client-session.ts";
import { ConnectionRefusal } from "../../../../server/listener/connection-refusal.ts";
import { SMALL_REQUEST_BYTES } from "../../../../server/listener/listener-limits.ts";
import type { SessionQuota } from "../../../../server/listener/session-quota.ts";
import { Fetch } from "../../protocol/fetch.ts";
import { ApiVersions } from "../../protocol/generated/api-versions.ts";
import { ShareFetch } from "../../protocol/generated/share-fetch.ts";
import { encodeInSlices, type RequestHeader, readRequestBody, readRequestHeader } from "../../protocol/headers.ts";
import { MalformedMessageError } from "../../protocol/malformed-message-error.ts";
import { Produce, readProduceHead } from "../../protocol/produce.ts";
import { KafkaReader } from "../../protocol/reader.ts";
import type { KafkaCall, ServedApi } from "./api.ts";
import { type ApiTable, PRODUCE_KEY } from "./api-table.ts";
import type { Accepted, Reply, RequestHandler } from "./connection.ts";
import { debtsOf } from "./request-usage.ts";
import { SaslRequests } from "./sasl-requests.ts";

/** Kafka's default, up to which sarama and franz-go fill a request. */
const PRODUCE_BYTES_MAX = 100 * MIB;
/** The limit for all other requests. Their fields become objects, which need many times their size. */
const REQUEST_BYTES_MAX = 8 * MIB;
const REQUEST_MS = 30_000;
/** librdkafka sends any number of requests without waiting. */
const PRODUCES_MAX = 256;
/** These requests can start before the first of them is charged. */
const LIMITED_PRODUCES_MAX = 5;
/** The first two bytes of a TLS connection, as the high half of a length. */
const TLS_START = 0x1603;
/** "PRI ", with which every connection of HTTP/2 begins, as a length. */
const HTTP2_START = 0x50_52_49_20;
/** The version of ApiVersions that has `clientSoftwareName`. */
const SOFTWARE_NAME_FROM = 3;
const INT32_MAX = 2 ** 31 - 1;
const NO_REPLY: Reply = { parts: [] };

interface Request {
  readonly api: ServedApi;
  readonly header: RequestHeader;
  readonly reader: KafkaReader;
  readonly bytes: Buffer;
}

/** The requests of one connection: whether they must wait, and which handler gets them. */
export class Session implements RequestHandler {
  readonly #apis: ApiTable;
  readonly #client: ClientSession;
  readonly #stopped: AbortSignal;
  readonly #sasl: SaslRequests;
  /** That of the latest request. */
  #quota: SessionQuota | undefined;
  #interrupt = new AbortController();
  #namesSoftware = false;

  constructor(apis: ApiTable, client: ClientSession, stopped: AbortSignal) {
    this.#apis = apis;
    this.#client = client;
    this.#stopped = stopped;
    this.#sasl = new SaslRequests(client.login);
  }

  get lane(): RequestHandler["lane"] {
    return this.#client.lane;
  }

  checkLength(length: number, apiKey: number): void {
    if (length >> 16 === TLS_START)
      throw new ConnectionRefusal("malformed", "the client uses TLS, and this broker has no certificate");
    if (length === HTTP2_START)
      throw new ConnectionRefusal(
        "malformed",
        "the client speaks gRPC; give Quire's own clients the port of the setting listen",
      );
    if (length < 0) throw new ConnectionRefusal("malformed", `a request has the length ${length}`);
    const isSmall = this.#sasl.limitsRequests;
    const bytesMax = isSmall ? SMALL_REQUEST_BYTES : apiKey === PRODUCE_KEY ? PRODUCE_BYTES_MAX : REQUEST_BYTES_MAX;
    if (length <= bytesMax) return;
    const limit = `the limit ${isSmall ? "before a login " : ""}is ${formatCount(bytesMax)}`;
    throw new ConnectionRefusal(
      "too_large",
      `a request has ${formatCount(length)} bytes; ${limit}: send smaller requests, in Kafka's protocol`,
    );
  }

  concurrency(request: Buffer): number {
    if (request[0] !== 0 || request[1] !== PRODUCE_KEY || !this.#sasl.isSettled) return 1;
    return this.#quota?.isLimited === true ? LIMITED_PRODUCES_MAX : PRODUCES_MAX;
  }

  accept(bytes: Buffer): Accepted | Promise<Accepted> {
    if (this.#interrupt.signal.aborted) this.#interrupt = new AbortController();
    const sasl = this.#sasl;
    if (sasl.expectsBareToken) return { run: () => sasl.bareToken(bytes) };
    const apis = this.#apis;
    const reader = new KafkaReader(bytes);
    const header = readRequestHeader(reader);
    const api = apis.find(header);
    if (header.apiKey === ApiVersions.key && header.apiVersion >= SOFTWARE_NAME_FROM) this.#namesSoftware = true;
    if (api === undefined)
      return {
        run: async () =>
          header.apiKey === ApiVersions.key ? { parts: apis.versions(header) } : sasl.answer(header, reader),
      };
    const request = { api, header, reader, bytes };
    return sasl.isSettled ? this.#admit(request) : sasl.settle(header.clientId ?? "").then(() => this.#admit(request));
  }

  queued(request: Buffer): void {
    // Before the login, no fetch can be interrupted, and only the requests of the login are decoded.
    if (this.#client.login.isStranger) return;
    // Two idle consumers that share a connection would interrupt each other without a pause.
    if (asksForRecords(request)) return;
    this.#interrupt.abort();
  }

  cancel(why: QuireError): void {
    this.#client.cancel(why);
  }

  #admit(request: Request): Accepted {
    const quota = this.#client.quotaOf(request.header.clientId ?? "");
    this.#quota = quota;
    return { turn: quota.isLimited ? this.#turnOf(request, quota) : undefined, run: () => this.#run(request, quota) };
  }

  /**
   * Returns the wait of a request for its quota. A producer that gives up a delayed request sends it again on a new
   * connection. If each attempt were written, it would add more debt than its wait has paid, and no attempt would ever
   * be answered. The error also discards the later requests of the connection, which must not overtake this one.
   */
  #turnOf({ header: { apiKey }, bytes }: Request, quota: SessionQuota): Promise<void> | undefined {
    const debts = debtsOf(apiKey);
    if (debts === undefined) return undefined;
    const usage = { ...debts, requestsPerSecond: 1 };
    if (apiKey !== PRODUCE_KEY || acksOf(bytes) === 0)
      return quota.turn(usage, apiKey === PRODUCE_KEY ? this.#client.closed : this.#client.signal);
    return quota.turn(usage, this.#client.signal)?.catch((why: QuireError) => {
      if (why.reason !== "CANCELLED") throw why;
      throw new QuireError(
        "THROTTLED",
        "a producer gave up a request that waited for its quota; " +
          "use smaller batches or a longer timeout, or raise the quota",
      );
    });
  }

  async #run({ api, header, reader }: Request, quota: SessionQuota): Promise<Reply> {
    const call = this.#callOf(api, header);
    const response = await api.handle(readRequestBody(api.codec, reader, header.apiVersion), call);
    if (response === undefined) return NO_REPLY;
    const debts = debtsOf(header.apiKey);
    const throttleTimeMs = debts === undefined ? 0 : Math.min(quota.announcePause(debts), INT32_MAX);
    const whole = throttleTimeMs === 0 ? response : { ...response, throttleTimeMs };
    const parts = startSliced(this.#client.lane, encodeInSlices(api.codec, header, whole));
    return { parts: parts instanceof Promise ? await parts : parts };
  }

  #callOf({ codec }: ServedApi, header: RequestHeader): KafkaCall {
    const client = this.#client;
    const clientId = header.clientId ?? "";
    const call = client.call(codec.name, {
      clientId,
      timeoutMs: REQUEST_MS,
      signal: header.apiKey === PRODUCE_KEY ? this.#stopped : client.signal,
    });
    const { acceptsSecrets } = client.login;
    return Object.assign(call, {
      version: header.apiVersion,
      connection: this,
      interrupt: this.#interrupt.signal,
      clientId,
      acceptsSecrets,
      namesSoftware: this.#namesSoftware,
    });
  }
}

/** What the listener must know about a request before it starts. */
function acksOf(produceRequest: Buffer): number {
  const reader = new KafkaReader(produceRequest);
  const { apiVersion } = readRequestHeader(reader);
  return readRequestBody({ ...Produce, readRequest: readProduceHead }, reader, apiVersion).acks;
}

/** Whether the bytes are a ShareFetch, or a Fetch that names a partition. */
function asksForRecords(request: Buffer): boolean {
  try {
    const reader = new KafkaReader(request);
    const { apiKey, apiVersion } = readRequestHeader(reader);
    if (apiKey === ShareFetch.key) return true;
    return (
      apiKey === Fetch.key &&
      readRequestBody(Fetch, reader, apiVersion).topics.some(({ partitions }) => partitions.length > 0)
    );
  } catch (thrown) {
    // The bytes may be a token of a login. Anything else is refused when its turn comes.
    if (thrown instanceof MalformedMessageError) return false;
    throw thrown;
  }
}
