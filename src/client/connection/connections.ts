import type { ChannelOptions } from "@grpc/grpc-js";
import { assert } from "../../base/assert.ts";
import { QuireError, toQuireError } from "../../base/errors.ts";
import { silentLogger } from "../../base/ports.ts";
import { callUnary } from "../../wire/call.ts";
import { clientChannelOptions, DESTROY_SOCKETS_MS } from "../../wire/channel-options.ts";
import { securityService } from "../../wire/services.ts";
import type { Channel, RpcClient } from "../../wire/transport.ts";
import { Credentials } from "../access/credentials.ts";
import { identifiedChannel } from "../access/identified-channel.ts";
import { isTlsFailure, PassingError } from "../access/refusal.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import { BrokerChecks } from "./broker-checks.ts";
import { BrokerWaits } from "./broker-waits.ts";
import { IndirectChannel } from "./indirect-channel.ts";
import { RediallingChannel } from "./redialling-channel.ts";

export type Purpose = "control" | "write" | "read";

/**
 * The maximum time that `ready` waits for a connection. It is shorter for control requests, because any other broker
 * can answer them.
 */
const CONNECT_MS_MAX: Readonly<Record<Purpose, number>> = { control: 2_000, write: 5_000, read: 5_000 };

/** The time in which a closed channel can send its last bytes. */
const LAST_BYTES_MS = 1_000;

export type ConnectionOptions = Pick<ClientOptions, "keepaliveTimeMs" | "keepaliveTimeoutMs" | "stallMs"> &
  Partial<Pick<ClientOptions, "brokers" | "direct" | "tls" | "login" | "clientId" | "logger">>;

interface Connection {
  readonly channel: Channel;
  readonly client: RpcClient;
  readonly pingTimeout: PingTimeout;
  /** The timeout with which the channel was created. Another timeout needs a new channel. */
  readonly pingTimeoutMs: number;
  /** Whether a failure of TLS has been logged since the last success. */
  hasWarned: boolean;
}

/**
 * The channels of a client or of its member host: one for each broker and purpose, created on first use. They have
 * separate connections, so that reads, writes and control requests do not delay each other.
 */
export class Connections {
  readonly credentials: Credentials;
  readonly clientId: string;
  readonly checks: BrokerChecks;
  readonly waits: BrokerWaits;
  readonly #options: ConnectionOptions;
  readonly #ports: Pick<ClientPorts, "clock" | "dial">;
  /** The keys are the purpose and the address, separated by a space. */
  readonly #connections = new Map<string, Connection>();
  /** The addresses at which a connection has ever succeeded. */
  readonly #reached = new Set<string>();
  #addresses: ReadonlySet<string>;
  #isClosed = false;

  constructor(options: ConnectionOptions, ports: Pick<ClientPorts, "clock" | "dial">) {
    this.#options = options;
    this.#ports = ports;
    this.clientId = options.clientId ?? "";
    this.#addresses = new Set(options.brokers);
    this.credentials = new Credentials(options.login, ports.clock, options.logger ?? silentLogger);
    const { clock } = ports;
    const { stallMs } = options;
    const channelTo = (address: string): Channel => this.#connection(address, "control").channel;
    this.checks = new BrokerChecks({ clock, stallMs, channelTo, onContact: (address) => this.#logIn(address) });
    this.waits = new BrokerWaits({ clock, stallMs, checks: this.checks, addresses: () => this.#addresses });
  }

  /**
   * Connects to a broker if necessary, and returns the channel, whose calls carry the client's credentials. After a
   * failure, the channel continues to retry in the background.
   *
   * @throws QuireError BROKER_UNREACHABLE if a connection attempt fails or takes too long, or if `retain` closes the
   *   channel; CANCELLED if the client is closed; TLS_FAILED, which is a `PassingError` unless TLS fails with every
   *   broker; CREDENTIALS_REQUIRED if the program's function for the secret fails; for the purpose `write`, also the
   *   refusal of the credential
   */
  async ready(address: string, purpose: Purpose, timeoutMs: number = Number.POSITIVE_INFINITY): Promise<RpcClient> {
    if (this.credentials.isDue && !this.#isClosed) await this.#renewCredentials(timeoutMs);
    const connection = this.#connection(address, purpose);
    const deadline = this.#ports.clock.wallMs() + Math.min(timeoutMs, CONNECT_MS_MAX[purpose]);
    try {
      await connection.channel.ready(deadline);
    } catch (thrown) {
      this.#checkOpen(address, purpose, connection);
      if (!isTlsFailure(thrown)) throw this.#withRemedy(toQuireError(thrown), address);
      if (!connection.hasWarned) this.#options.logger?.warn({ address, error: thrown }, "TLS with a broker has failed");
      connection.hasWarned = true;
      throw (await this.#failsEverywhere(purpose, deadline)) ? thrown : new PassingError(toQuireError(thrown));
    }
    connection.hasWarned = false;
    this.#reached.add(address);
    if (purpose !== "control") connection.pingTimeout.onConnected(this.#ports.clock.monotonicMs());
    if (purpose === "write" && this.#isDoubtful) {
      await this.#checkCredential(connection, deadline);
      this.#checkOpen(address, purpose, connection);
    }
    return connection.client;
  }

  /** Closes the channels to all addresses that are not in `addresses`. */
  retain(addresses: ReadonlySet<string>): void {
    this.#addresses = addresses;
    this.checks.retain(addresses);
    for (const [key, { channel }] of this.#connections) {
      if (addresses.has(key.slice(key.indexOf(" ") + 1))) continue;
      channel.close();
      this.#connections.delete(key);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.credentials.close();
    this.waits.close();
    for (const { channel } of this.#connections.values()) channel.close();
    this.#connections.clear();
  }

  #checkOpen(address: string, purpose: Purpose, connection: Connection): void {
    if (this.#isClosed) throw closedError();
    if (this.#connections.get(keyOf(address, purpose)) === connection) return;
    throw new QuireError("BROKER_UNREACHABLE", `no broker of the cluster has the address ${address} any more`, {
      details: { address },
    });
  }

  get #isDoubtful(): boolean {
    const { state, header } = this.credentials.current;
    return state === "refused" || (state === "untried" && header !== "");
  }

  #renewCredentials(timeoutMs: number): Promise<void> {
    const renewing = this.credentials.renew();
    if (timeoutMs === Number.POSITIVE_INFINITY) return renewing;
    return new Promise((resolve, reject) => {
      const late = new QuireError(
        "CREDENTIALS_REQUIRED",
        "the function for the password, token or JWT has not returned in time",
      );
      const timer = this.#ports.clock.after(timeoutMs, () => reject(new PassingError(late)));
      renewing.then(resolve, reject).finally(() => timer.cancel());
    });
  }

  /**
   * Finds out whether the broker refuses the credential, before records are sent with it. The refusal of a stream does
   * not show whether its first records were written, because it may also come from a revocation.
   */
  async #checkCredential({ client }: Connection, deadline: number): Promise<void> {
    const failure = await callUnary(client, securityService.GetCaller, {}, { deadline }).catch(toQuireError);
    // Other failures say nothing about the credential: a quota can delay the call, for example.
    if (failure instanceof QuireError && failure.status === "UNAUTHENTICATED") throw failure;
  }

  /**
   * Shows the credential on a connection that may have carried only health checks. Brokers keep few connections without
   * a login, so many clients would otherwise push each other's out, and connect again for each check.
   */
  #logIn(address: string): void {
    const hasIdentity = this.#options.login !== undefined || this.#options.tls !== undefined;
    const connection = this.#connections.get(keyOf(address, "control"));
    if (!hasIdentity || connection === undefined || this.credentials.current.state !== "accepted") return;
    // Failures are ignored: the next real call reports them.
    this.#checkCredential(connection, this.#ports.clock.wallMs() + CONNECT_MS_MAX.control).catch(() => {});
  }

  /** Whether TLS fails with every known broker. Resolves as soon as one of them has another outcome. */
  async #failsEverywhere(purpose: Purpose, deadline: number): Promise<boolean> {
    const outcomes = [...this.#addresses].map(async (address) => {
      const failure = await this.#connection(address, purpose).channel.ready(deadline).catch(toQuireError);
      if (isTlsFailure(failure)) throw failure;
    });
    return await Promise.any(outcomes).then(
      () => false,
      () => true,
    );
  }

  #connection(address: string, purpose: Purpose): Connection {
    if (this.#isClosed) throw closedError();
    const key = keyOf(address, purpose);
    let connection = this.#connections.get(key);
    if (connection === undefined || connection.pingTimeoutMs !== connection.pingTimeout.ms) {
      const pingTimeout = connection?.pingTimeout ?? new PingTimeout(this.#options);
      const channel = this.#dial(address, this.#channelOptions(pingTimeout.ms));
      assert(
        this.#options.tls === undefined || channel.tls !== undefined,
        "every wrapper of dial passes on the TLS settings",
      );
      connection?.channel.close();
      const client = identifiedChannel(channel, this.credentials, this.clientId, () =>
        pingTimeout.onLost(this.#ports.clock.monotonicMs()),
      );
      connection = { channel, client, pingTimeout, pingTimeoutMs: pingTimeout.ms, hasWarned: false };
      this.#connections.set(key, connection);
    }
    return connection;
  }

  #dial(address: string, channelOptions: ChannelOptions): Channel {
    const { direct = true, brokers = [], tls } = this.#options;
    const { clock, dial } = this.#ports;
    if (direct) return new RediallingChannel(() => dial(address, channelOptions, tls?.()), clock);
    // The attempts of one channel try the given addresses in turn, beginning with the broker's own.
    let turn = brokers.includes(address) ? brokers.indexOf(address) : this.#connections.size;
    return new IndirectChannel({
      destination: address,
      clock,
      dial: () => dial(brokers[turn++ % brokers.length] as string, channelOptions, tls?.()),
    });
  }

  /**
   * Adds a remedy to the error of an unreachable broker. The usual reason is a container, a tunnel or a load balancer
   * between the client and the cluster.
   */
  #withRemedy(error: QuireError, address: string): QuireError {
    const { direct = true, brokers } = this.#options;
    if (error.reason !== "BROKER_UNREACHABLE" || !direct || brokers === undefined || brokers.includes(address))
      return error;
    if (this.#reached.size === 0 || [...this.#reached].some((each) => !brokers.includes(each))) return error;
    const remedy = `if only ${brokers.join(", ")} can be reached from here, connect with direct: false (--no-direct)`;
    return new QuireError(error.reason, `${error.message}; ${remedy}`, { details: error.details });
  }

  #channelOptions(pingTimeoutMs: number): ChannelOptions {
    return {
      ...clientChannelOptions,
      "grpc.keepalive_time_ms": this.#options.keepaliveTimeMs,
      "grpc.keepalive_timeout_ms": pingTimeoutMs,
      // Gives each channel its own connection. By default, channels to the same address with equal options share one,
      // also those of clients with different credentials.
      "grpc.use_local_subchannel_pool": 1,
      [DESTROY_SOCKETS_MS]: LAST_BYTES_MS,
    };
  }
}

const keyOf = (address: string, purpose: Purpose): string => `${purpose} ${address}`;

export const closedError = (): QuireError => new QuireError("CANCELLED", "the client was closed; connect again");

const GROWTH = 4;
const FACTOR_MAX = 16;

type KeepaliveOptions = Pick<ClientOptions, "keepaliveTimeMs" | "keepaliveTimeoutMs">;

/**
 * The time for the answer to a keepalive ping on a channel for records. A ping waits behind the records. On a slow
 * link, a fixed timeout would end every connection before its first large message has arrived.
 */
class PingTimeout {
  readonly #options: KeepaliveOptions;
  #factor = 1;
  #connectedMs: number | undefined;

  constructor(options: KeepaliveOptions) {
    this.#options = options;
  }

  get ms(): number {
    return this.#factor * this.#options.keepaliveTimeoutMs;
  }

  onConnected(nowMs: number): void {
    this.#connectedMs ??= nowMs;
  }

  /** Raises the timeout if one of the first pings can have ended the connection. Any other loss resets it. */
  onLost(nowMs: number): void {
    if (this.#connectedMs === undefined) return;
    const ageMs = nowMs - this.#connectedMs;
    this.#connectedMs = undefined;
    const isEarlyTimeout = ageMs >= this.ms && ageMs <= 2 * (this.#options.keepaliveTimeMs + this.ms);
    this.#factor = isEarlyTimeout ? Math.min(this.#factor * GROWTH, FACTOR_MAX) : 1;
  }
}
