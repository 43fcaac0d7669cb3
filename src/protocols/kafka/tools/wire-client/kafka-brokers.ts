import { isIP } from "node:net";
import { type ConnectionOptions, checkServerIdentity } from "node:tls";
import { QuireError } from "../../../../base/errors.ts";
import type { Clock } from "../../../../base/ports.ts";
import { type ClientTls, loadClientTls } from "../../../../wire/channel/client-tls.ts";
import type { ClientCodec } from "../../protocol/api-codec.ts";
import { type ApiVersion, ApiVersionsClient } from "./generated/api-versions.ts";
import { KafkaConnection, type KafkaConnectionOptions } from "./kafka-connection.ts";
import { succeeded } from "./kafka-error.ts";
import { type SaslLogin, saslLogin } from "./sasl-login.ts";

/** Checks a certificate against this name. RFC 6066 allows no IP address as a server name, and Node 26 throws. */
const expecting = (name: string): ConnectionOptions =>
  isIP(name) === 0 ? { servername: name } : { checkServerIdentity: (_, cert) => checkServerIdentity(name, cert) };

export interface KafkaAccess extends Pick<KafkaConnectionOptions, "connectSocket"> {
  /** `host:port` of one or more brokers. */
  readonly brokers: readonly string[];
  readonly tls: ClientTls | undefined;
  readonly login: SaslLogin | undefined;
  readonly clientId: string;
  /** The time for a connection, for a response, and for the repetitions of a request. */
  readonly timeoutMs: number;
  readonly clock: Clock;
}

export interface SendOptions {
  /** The versions whose meaning the caller has considered, if these are fewer than those of the codec. */
  readonly minVersion?: number;
  readonly maxVersion?: number;
  /**
   * A broker answers the requests of a connection one after the other, so those for records have a connection of their
   * own.
   */
  readonly isBulk?: boolean;
}

interface Link {
  readonly connection: KafkaConnection;
  readonly versions: readonly ApiVersion[];
}

/** A broker is silent while a quota delays a request for records. */
const BULK_TIMEOUT_MS_MIN = 120_000;

/**
 * The connections to the brokers of a Kafka cluster. Opens them when they are needed, logs in, and chooses the versions
 * of requests.
 */
export class KafkaBrokers {
  readonly #access: KafkaAccess;
  readonly #links = new Map<string, Promise<Link>>();
  readonly #closing = new AbortController();

  constructor(access: KafkaAccess) {
    this.#access = access;
  }

  /** Sends a request in the highest version that both sides know. */
  async send<Request, Response>(
    address: string,
    api: ClientCodec<Request, Response>,
    request: NoInfer<Request>,
    options: SendOptions = {},
  ): Promise<Response> {
    const { minVersion = api.minVersion, maxVersion = api.maxVersion, isBulk = false } = options;
    const { connection, versions } = await this.#link(address, isBulk);
    const served = versions.find(({ apiKey }) => apiKey === api.key);
    const version = Math.min(maxVersion, served?.maxVersion ?? -1);
    if (version < Math.max(minVersion, served?.minVersion ?? 0)) {
      const has = served === undefined ? "none" : `${served.minVersion} to ${served.maxVersion}`;
      throw new QuireError(
        "UNSUPPORTED",
        `${api.name} is needed in a version from ${minVersion} to ${maxVersion}, and ${address} serves ${has}`,
      );
    }
    return await connection.send(api, version, request);
  }

  close(): void {
    this.#closing.abort();
  }

  #link(address: string, isBulk: boolean): Promise<Link> {
    const key = `${address} ${isBulk}`;
    const known = this.#links.get(key);
    if (known !== undefined) return known;
    const link = this.#open(address, isBulk);
    this.#links.set(key, link);
    const forget = (): boolean => this.#links.delete(key);
    void link.then(({ connection }) => connection.closed).then(forget, forget);
    return link;
  }

  async #open(address: string, isBulk: boolean): Promise<Link> {
    const { clientId, clock, login, timeoutMs, connectSocket } = this.#access;
    const responseMs = isBulk ? Math.max(timeoutMs, BULK_TIMEOUT_MS_MIN) : timeoutMs;
    const connection = await KafkaConnection.open(address, {
      clientId,
      clock,
      timeoutMs,
      responseMs,
      connectSocket,
      tls: this.#tls(),
      signal: this.#closing.signal,
    });
    try {
      // Every broker knows version 0.
      const { apiKeys } = succeeded(
        `asking ${address} for its versions`,
        await connection.send(ApiVersionsClient, 0, {}),
      );
      if (login !== undefined) await saslLogin(connection, login);
      return { connection, versions: apiKeys };
    } catch (thrown) {
      connection.close();
      throw thrown;
    }
  }

  /** Reads the files for each connection, because certificates are renewed. */
  #tls(): KafkaConnectionOptions["tls"] {
    const { tls } = this.#access;
    if (tls === undefined) return undefined;
    try {
      return {
        secureContext: loadClientTls(tls).context,
        ...(tls.serverName === undefined ? {} : expecting(tls.serverName)),
      };
    } catch (cause) {
      throw new QuireError("INVALID_SETTING", (cause as Error).message, { cause });
    }
  }
}
