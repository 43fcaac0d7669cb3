import type { CredentialKind } from "../../../base/access/access.ts";
import { hostOf } from "../../../base/address.ts";
import type { Caller } from "../../../base/call-context.ts";
import type { ConnectionDescription, ConnectionRates } from "../../../base/connections/connection-description.ts";
import type { QuireError } from "../../../base/errors.ts";
import { connectionLimits } from "../../../base/limits.ts";
import type { Clock } from "../../../base/ports.ts";
import { ANONYMOUS, type ClientLane } from "../../../base/scheduler/scheduler.ts";
import { PartyLog } from "../../routing/traffic/party-log.ts";
import type { TrafficBook } from "../../routing/traffic/traffic-book.ts";
import { CallerLog } from "./caller-log.ts";
import { SubscriptionTable } from "./subscription-table.ts";

/** What a server knows about a connection when it accepts it. */
export interface AcceptedConnection {
  readonly protocol: string;
  /** The client's `host:port`. */
  readonly address: string;
  readonly isEncrypted: boolean;
  /** Usually the socket, which counts its bytes anyway. */
  readonly traffic: { readonly bytesRead: number; readonly bytesWritten: number };
  /** Closes the connection within a bounded time. Sends `why` to the client if the protocol can. */
  close(why: QuireError): void;
}

/** What the connections of a registry share. */
export interface ConnectionHost {
  readonly clock: Clock;
  readonly book: TrafficBook;
  openLane(user: string, connection: ClientConnection): ClientLane;
}

/** The totals of a connection at one time of the monotonic clock. */
interface Sample {
  atMs: number;
  bytesIn: number;
  bytesOut: number;
  requests: number;
}

/** The rates of a younger connection are divided by this time, so that its first request does not look like a flood. */
const RATE_MS_MIN = 1_000;
const NO_USERS: readonly string[] = [];
const NO_LOGS: readonly CallerLog[] = [];
const NO_LANES: readonly ClientLane[] = [];

/**
 * The entry of one connection in the registry. Its server reports requests and logins to it. Its texts come from the
 * client. They are stored as they arrive, and made printable where they are shown.
 */
export class ClientConnection {
  readonly serial: number;
  readonly accepted: AcceptedConnection;
  readonly openedMs: number;
  readonly subscriptions = new SubscriptionTable();
  /** Undefined until the first call of a gRPC client. */
  userAgent: string | undefined;
  readonly #openedMonotonicMs: number;
  readonly #host: ConnectionHost;
  /** The newest first. Each call of gRPC has its own credentials, so a connection may have several users. */
  #lanes = NO_LANES;
  #isClosed = false;
  #user: string | undefined;
  #credential: CredentialKind | undefined;
  #otherUsers = NO_USERS;
  #clientId = "";
  /** The newest first. */
  #logs = NO_LOGS;
  #requests = 0;
  /** Rates are measured from the older sample, so that they always cover at least one whole period. */
  #older: Sample;
  #newer: Sample;

  constructor(serial: number, accepted: AcceptedConnection, host: ConnectionHost) {
    const { clock } = host;
    this.#host = host;
    this.serial = serial;
    this.accepted = accepted;
    this.openedMs = Math.floor(clock.wallMs());
    this.#openedMonotonicMs = clock.monotonicMs();
    this.#older = { atMs: this.#openedMonotonicMs, bytesIn: 0, bytesOut: 0, requests: 0 };
    this.#newer = { atMs: this.#openedMonotonicMs, bytesIn: 0, bytesOut: 0, requests: 0 };
  }

  get clientId(): string {
    return this.#clientId;
  }

  /** The log for a call of the present user and client id. */
  get log(): CallerLog {
    const user = this.#user ?? "";
    const clientId = this.#clientId;
    for (const log of this.#logs) if (log.user === user && log.clientId === clientId) return log;
    const log = new CallerLog(this, { user, clientId });
    this.#logs[connectionLimits.otherUsers]?.close();
    this.#logs = [log].concat(this.#logs.slice(0, connectionLimits.otherUsers));
    return log;
  }

  /** See `LoggedConnection`. */
  openLog(user: string, name: string): PartyLog {
    const { protocol, address } = this.accepted;
    const log = new PartyLog(this.#host.book, { kind: "client", protocol, name, user, host: hostOf(address) });
    log.isOpen = !this.#isClosed;
    return log;
  }

  /** The users who have logged in, the latest first. */
  get users(): readonly string[] {
    return this.#user === undefined ? NO_USERS : [this.#user, ...this.#otherUsers];
  }

  /** Returns the lane of a user's work on this connection. */
  laneOf(user = ANONYMOUS): ClientLane {
    for (const lane of this.#lanes) if (lane.user === user) return lane;
    const lane = this.#host.openLane(user, this);
    this.#lanes[connectionLimits.otherUsers]?.close();
    this.#lanes = [lane].concat(this.#lanes.slice(0, connectionLimits.otherUsers));
    if (this.#isClosed) lane.close();
    return lane;
  }

  /** Called when the connection has ended. Its remaining work still runs. */
  closeLanes(): void {
    this.#isClosed = true;
    for (const log of this.#logs) log.close();
    for (const lane of this.#lanes) lane.close();
  }

  countRequest(): void {
    this.#requests += 1;
  }

  /**
   * Notes who uses the connection. A request without a user or a client id leaves the known one, so that a client
   * cannot hide behind a later request.
   */
  identify(caller: Pick<Caller, "principal" | "credential"> | undefined, clientId: string): void {
    if (clientId !== "") this.#clientId = clientId;
    if (caller?.principal === undefined) return;
    const { principal, credential } = caller;
    if (this.#user !== undefined && principal !== this.#user)
      this.#otherUsers = this.users.filter((user) => user !== principal).slice(0, connectionLimits.otherUsers);
    this.#user = principal;
    this.#credential = credential;
  }

  sample(nowMs: number): void {
    const { bytesRead, bytesWritten } = this.accepted.traffic;
    // A new object would live long enough to reach the old generation, so idle connections would fill it with garbage.
    const reused = this.#older;
    reused.atMs = nowMs;
    reused.bytesIn = bytesRead;
    reused.bytesOut = bytesWritten;
    reused.requests = this.#requests;
    this.#older = this.#newer;
    this.#newer = reused;
    this.subscriptions.age();
  }

  rates(nowMs: number): ConnectionRates {
    const { bytesRead, bytesWritten } = this.accepted.traffic;
    const { atMs, bytesIn, bytesOut, requests } = this.#older;
    const seconds = Math.max(RATE_MS_MIN, nowMs - atMs) / 1_000;
    return {
      bytesIn: (bytesRead - bytesIn) / seconds,
      bytesOut: (bytesWritten - bytesOut) / seconds,
      requests: (this.#requests - requests) / seconds,
    };
  }

  describe(nowMs: number): Omit<ConnectionDescription, "id" | "nodeId"> {
    const { protocol, address, isEncrypted } = this.accepted;
    return {
      protocol,
      address,
      tls: isEncrypted,
      user: this.#user,
      credential: this.#credential,
      otherUsers: this.#otherUsers,
      clientId: this.#clientId,
      ...(this.userAgent && { userAgent: this.userAgent }),
      openedMs: this.openedMs,
      openMs: Math.floor(nowMs - this.#openedMonotonicMs),
      ...this.rates(nowMs),
      subscriptions: this.subscriptions.list(),
      hasMoreSubscriptions: this.subscriptions.hasMore,
    };
  }
}
