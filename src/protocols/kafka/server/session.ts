import { setMaxListeners } from "node:events";
import type { Operation, Permissions, Resource } from "../../../base/access/access.js";
import { type Caller, countdown } from "../../../base/call-context.js";
import { QuireError } from "../../../base/errors.js";
import { accessLimits } from "../../../base/limits.js";
import { formatCount } from "../../../base/text/format.js";
import { checkReady } from "../../../routing/topics.js";
import type { Audit } from "../../../security/audit.js";
import { callerOf } from "../../../security/logins/login.js";
import type { Meter } from "../../../security/quotas/meter.js";
import type { Quotas } from "../../../security/quotas/quotas.js";
import { UserPermissions } from "../../../security/user-permissions.js";
import type { ConnectionSecurity } from "../../../tls/connection-security.js";
import { ApiVersions } from "../protocol/generated/api-versions.js";
import { encodeResponse, type RequestHeader, readRequestBody, readRequestHeader } from "../protocol/headers.js";
import { KafkaReader } from "../protocol/reader.js";
import type { KafkaCall, KafkaEdge, ServedApi } from "./api.js";
import { type ApiTable, PRODUCE_KEY } from "./api-table.js";
import type { Accepted, Reply, RequestHandler } from "./connection.js";
import { ConnectionQuota } from "./connection-quota.js";
import { ConnectionRefusal } from "./connection-refusal.js";
import { type ListenerLimits, REQUEST_BYTES_MAX, SMALL_REQUEST_BYTES } from "./listener-limits.js";
import { acksOf, asksForRecords } from "./peek-request.js";
import { ConnectionLogin, type LoginPolicy } from "./sasl/connection-login.js";

const REQUEST_MS = 30_000;
/** librdkafka sends any number of requests without waiting. */
const PRODUCES_MAX = 256;
/** These requests can start before the first of them is charged. */
const LIMITED_PRODUCES_MAX = 5;
/** The first two bytes of a TLS connection, as the high half of a length. */
const TLS_START = 0x1603;
/** "PRI ", with which every connection of HTTP/2 begins, as a length. */
const HTTP2_START = 0x50_52_49_20;
/** The lines that one request can add to the audit log. */
const AUDITED_DENIALS_MAX = 20;
const NO_REPLY: Reply = { parts: [] };

/** What all sessions of a listener share. */
export interface SessionParts {
  readonly edge: KafkaEdge;
  readonly apis: ApiTable;
  readonly limits: ListenerLimits;
  readonly quotas: Quotas;
  readonly audit: Audit;
  /** Undefined if `auth.mode` is off. */
  readonly loginPolicy: LoginPolicy | undefined;
}

export interface SessionOptions {
  /** The client's `host:port`. */
  readonly address: string;
  readonly security: ConnectionSecurity;
  /** Closes the connection at once. */
  close(error: Error): void;
}

interface Request {
  readonly api: ServedApi;
  readonly header: RequestHeader;
  readonly reader: KafkaReader;
  readonly bytes: Buffer;
}

/** The requests of one connection: who sends them, whether they must wait, and which handler gets them. */
export class Session implements RequestHandler {
  readonly #parts: SessionParts;
  readonly #address: string;
  readonly #isEncrypted: boolean;
  readonly #cancelled = new AbortController();
  readonly #login: ConnectionLogin;
  readonly #quota: ConnectionQuota;
  readonly #whenClosed: (() => void)[] = [];
  #interrupt = new AbortController();

  constructor(parts: SessionParts, { address, security, close }: SessionOptions) {
    this.#parts = parts;
    this.#address = address;
    this.#isEncrypted = security.isEncrypted;
    this.#login = new ConnectionLogin(parts.loginPolicy, { address, security, signal: this.#cancelled.signal, close });
    this.#quota = new ConnectionQuota(parts.quotas, { address, whenClosed: (closed) => this.#whenClosed.push(closed) });
    setMaxListeners(0, this.#cancelled.signal);
  }

  /** Whether the client must log in, and has not done so. */
  get isStranger(): boolean {
    return this.#login.isStranger;
  }

  checkLength(length: number, apiKey: number): void {
    if (length >> 16 === TLS_START) throw new ConnectionRefusal("malformed", "the client uses TLS, and this broker has no certificate");
    if (length === HTTP2_START) throw new ConnectionRefusal("malformed", "the client speaks gRPC; give Quire's own clients the port of the setting listen");
    if (length < 0) throw new ConnectionRefusal("malformed", `a request has the length ${length}`);
    const isSmall = this.#login.limitsRequests;
    const bytesMax = isSmall ? SMALL_REQUEST_BYTES : apiKey === PRODUCE_KEY ? this.#parts.limits.produceRequestBytes : REQUEST_BYTES_MAX;
    if (length <= bytesMax) return;
    const limit = `the limit ${isSmall ? "before a login " : ""}is ${formatCount(bytesMax)}`;
    throw new ConnectionRefusal("too_large", `a request has ${formatCount(length)} bytes; ${limit}: send smaller requests, in Kafka's protocol`);
  }

  concurrency(request: Buffer): number {
    if (request[0] !== 0 || request[1] !== PRODUCE_KEY || !this.#login.isSettled) return 1;
    return this.#quota.isLimited ? LIMITED_PRODUCES_MAX : PRODUCES_MAX;
  }

  accept(bytes: Buffer): Accepted | Promise<Accepted> {
    if (this.#interrupt.signal.aborted) this.#interrupt = new AbortController();
    const login = this.#login;
    if (login.expectsBareToken) return { run: () => login.bareToken(bytes) };
    const { apis } = this.#parts;
    const reader = new KafkaReader(bytes);
    const header = readRequestHeader(reader);
    const api = apis.find(header);
    if (api === undefined) return { run: async () => (header.apiKey === ApiVersions.key ? { parts: apis.versions(header) } : login.sasl(header, reader)) };
    const request = { api, header, reader, bytes };
    return login.isSettled ? this.#admit(request) : login.settle(clientIdOf(header)).then(() => this.#admit(request));
  }

  queued(request: Buffer): void {
    // Before the login, no fetch can be interrupted, and only the requests of the login are decoded.
    if (this.isStranger) return;
    // Two idle consumers that share a connection would interrupt each other without a pause.
    if (!asksForRecords(request)) this.#interrupt.abort();
  }

  cancel(why: QuireError): void {
    this.#cancelled.abort(why);
  }

  /** Call it when the connection is closed, and no request is in progress. */
  close(): void {
    this.#login.close();
    this.#quota.close();
    for (const closed of this.#whenClosed.splice(0)) closed();
  }

  #admit(request: Request): Accepted {
    const { header } = request;
    const meter = this.#quota.meterOf(this.#login.current?.user, clientIdOf(header));
    return { turn: this.#turnOf(request, meter), run: () => this.#run(request, meter) };
  }

  /**
   * A producer that gives up a delayed request sends it again on a new connection. If each attempt were written, it would add more debt than its wait has paid,
   * and no attempt would ever be answered. The error also discards the later requests of the connection, which must not overtake this one.
   */
  #turnOf({ header, bytes }: Request, meter: Meter): Promise<void> | undefined {
    const expectsAcks = meter.isLimited && header.apiKey === PRODUCE_KEY && acksOf(bytes) !== 0;
    if (!expectsAcks) return this.#quota.enter(meter, header.apiKey, this.#signalOf(header));
    return this.#quota.enter(meter, header.apiKey, this.#cancelled.signal)?.catch((why: QuireError) => {
      if (why.reason !== "CANCELLED") throw why;
      throw new QuireError("THROTTLED", "a producer gave up a request that waited for its quota; use smaller batches or a longer timeout, or raise the quota");
    });
  }

  async #run({ api, header, reader }: Request, meter: Meter): Promise<Reply> {
    this.#login.checkStillValid();
    const response = await api.handle(readRequestBody(api.codec, reader, header.apiVersion), this.#callOf(api, header, meter));
    if (response === undefined) return NO_REPLY;
    const throttleTimeMs = this.#quota.pauseMs(meter, header.apiKey);
    return { parts: encodeResponse(api.codec, header, throttleTimeMs === 0 ? response : { ...response, throttleTimeMs }) };
  }

  #callOf({ codec }: ServedApi, header: RequestHeader, meter: Meter): KafkaCall {
    const { edge, audit } = this.#parts;
    const { routing } = edge;
    const signal = this.#signalOf(header);
    const caller = this.#callerOf(meter.client.clientId);
    const permissions = this.#permissionsOf(caller, codec.name, signal);
    // A request can name thousands of resources, and asks the controller once.
    let denials = 0;
    let caughtUp: Promise<boolean> | undefined;
    const may = async (operation: Operation, resource: Resource, name: string): Promise<boolean> => {
      const permission = { operation, resource, name };
      if (permissions === undefined || permissions.allows(permission)) return true;
      if (routing.view.controller !== undefined) caughtUp ??= routing.accessCatchUp.run();
      await caughtUp;
      denials += 1;
      return denials > AUDITED_DENIALS_MAX ? permissions.allows(permission) : permissions.refusal([permission]) === undefined;
    };
    return {
      caller,
      ...(permissions !== undefined && { permissions }),
      forwarded: false,
      signal,
      remainingMs: countdown(routing.clock, REQUEST_MS),
      version: header.apiVersion,
      connection: this,
      interrupt: this.#interrupt.signal,
      clientId: header.clientId ?? "",
      isEncrypted: this.#isEncrypted,
      may,
      charge: (usage) => {
        if (meter.isLimited) meter.charge(usage);
      },
      perSecond: (rate) => meter.perSecond(rate),
      auditChange: (object, outcome) => audit({ event: "change", caller, fields: { method: methodOf(codec.name), object, outcome } }),
    };
  }

  #signalOf({ apiKey }: RequestHeader): AbortSignal {
    return apiKey === PRODUCE_KEY ? this.#parts.edge.stopped : this.#cancelled.signal;
  }

  #callerOf(clientId: string): Caller {
    const login = this.#login.current;
    if (login === undefined) return { principal: undefined, address: this.#address };
    return { ...callerOf(login), address: this.#address, ...(clientId !== "" && { clientId }) };
  }

  #permissionsOf(caller: Caller, apiName: string, signal: AbortSignal): Permissions | undefined {
    const { edge, audit, loginPolicy } = this.#parts;
    const { principal } = caller;
    if (principal === undefined || loginPolicy?.administrators.includes(principal)) return undefined;
    const { view } = edge.routing;
    // Old metadata may lack a rule that denies the request.
    checkReady(view);
    const denied = ({ details: { user: _user, ...permission } }: QuireError): void =>
      audit({ event: "denied", caller, fields: { method: methodOf(apiName), ...permission } });
    return new UserPermissions({ access: view.access, caller: { ...caller, principal }, signal, denied });
  }
}

const methodOf = (apiName: string): string => `kafka/${apiName}`;

/** No quota can name a longer id, and the broker would have to keep it in memory. */
const clientIdOf = ({ clientId }: RequestHeader): string => (clientId === null || clientId.length > accessLimits.clientIdLength ? "" : clientId);
