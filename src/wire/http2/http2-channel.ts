import { once } from "node:events";
import { type ClientHttp2Session, connect as connectHttp2 } from "node:http2";
import { connect, type Socket } from "node:net";
import type { ChannelOptions } from "@grpc/grpc-js";
import { hostNameOf, portOf } from "../../base/address.ts";
import { onAbort } from "../../base/on-abort.ts";
import { systemClock } from "../../base/system-ports.ts";
import { ClientHandshakes } from "../channel/client-handshakes.ts";
import type { ClientTls } from "../channel/client-tls.ts";
import { channelClosed, unreachable } from "../channel/connect-errors.ts";
import { DESTROY_SOCKETS_MS } from "../channel-options.ts";
import type { Channel, Dial, RpcClient } from "../transport.ts";
import { type CallPlan, Http2Call, STATUS_OK } from "./http2-call.ts";

/** The first arguments of all kinds of calls. */
type Method = [path: CallPlan["path"], serialize: CallPlan["serialize"], deserialize: CallPlan["deserialize"]];
/** `wire/call.ts` always passes both. */
type Options = [metadata: CallPlan["metadata"], options: { readonly deadline?: number }];
type Done = (error: Error | null, response?: unknown) => void;

/** A channel without grpc-js. README.md says who needs it. */
class Http2Channel implements Channel {
  readonly tls: ClientHandshakes | undefined;
  readonly #address: string;
  readonly #options: ChannelOptions;
  /** The connection for new calls, or the attempt to make it. */
  #session: Promise<ClientHttp2Session> | undefined;
  /** Includes the sockets of attempts, and of connections that end their last calls. */
  readonly #sockets = new Set<Socket>();
  readonly #closed = new AbortController();
  #calls = 0;

  constructor(address: string, options: ChannelOptions, tls: ClientTls | undefined) {
    this.#address = address;
    this.#options = options;
    this.tls = tls && new ClientHandshakes(address, tls);
  }

  async ready(deadline: number): Promise<void> {
    const { signal } = this.#closed;
    if (signal.aborted) throw channelClosed();
    const cleanUps: (() => void)[] = [];
    await new Promise((resolve, reject) => {
      const late = (): void => reject(unreachable(this.#address, "no connection was made in time"));
      const timer = systemClock.after(Math.max(0, deadline - systemClock.wallMs()), late);
      cleanUps.push(
        () => timer.cancel(),
        onAbort(signal, () => reject(channelClosed())),
      );
      const refused = (): void =>
        reject(this.tls?.failure ?? unreachable(this.#address, "the connection was refused or lost"));
      this.#connected().then(resolve, refused);
    }).finally(() => {
      for (const cleanUp of cleanUps) cleanUp();
    });
  }

  makeBidiStreamRequest = ((...values: [...Method, ...Options]) =>
    this.#call(...values)) as unknown as RpcClient["makeBidiStreamRequest"];

  makeServerStreamRequest = ((...[path, serialize, deserialize, request, ...rest]: [...Method, unknown, ...Options]) =>
    this.#call(path, serialize, deserialize, ...rest).end(request)) as unknown as RpcClient["makeServerStreamRequest"];

  makeUnaryRequest = ((...values: [...Method, unknown, ...Options, Done]) => {
    const [path, serialize, deserialize, request, metadata, options, done] = values;
    const call = this.#call(path, serialize, deserialize, metadata, options).end(request);
    let response: unknown;
    call.on("data", (received) => {
      response = received;
    });
    call.on("error", done);
    return call.on("status", ({ code }) => {
      if (code !== STATUS_OK) return;
      done(response === undefined ? unreachable(this.#address, "its answer was empty") : null, response);
    });
  }) as unknown as RpcClient["makeUnaryRequest"];

  /** Closes the connection. Running calls can send their last bytes. */
  close(): void {
    this.#closed.abort();
    this.#session?.then((session) => session.close()).catch(() => undefined);
    systemClock.after(this.#options[DESTROY_SOCKETS_MS] ?? 0, () => {
      for (const socket of this.#sockets) socket.destroy();
    });
  }

  #call(...[path, serialize, deserialize, metadata, { deadline }]: [...Method, ...Options]): Http2Call {
    if (this.#closed.signal.aborted) throw new Error("Channel has been shut down");
    const call = new Http2Call(this.#connected(), {
      path,
      serialize,
      deserialize,
      metadata,
      deadline,
      userAgent: `${this.#options["grpc.primary_user_agent"]} node-http2`,
      responseBytesMax: this.#options["grpc.max_receive_message_length"] ?? Number.POSITIVE_INFINITY,
    });
    this.#calls += 1;
    return call.once("status", () => {
      this.#calls -= 1;
    });
  }

  #connected(): Promise<ClientHttp2Session> {
    if (this.#session !== undefined) return this.#session;
    const forget = (): void => {
      if (this.#session === attempt) this.#session = undefined;
    };
    const attempt = this.#connect(forget);
    this.#session = attempt;
    attempt.catch(forget);
    return attempt;
  }

  /** @param unusable called when the connection takes no more calls */
  async #connect(unusable: () => void): Promise<ClientHttp2Session> {
    this.tls?.forget(this);
    const plain = connect({ host: hostNameOf(this.#address), port: portOf(this.#address), noDelay: true });
    this.#sockets.add(plain);
    const lost = new Promise<never>((_, reject) => {
      plain.on("error", reject).once("close", () => reject(new Error("the connection was closed")));
    });
    lost.catch(() => this.#sockets.delete(plain));
    await Promise.race([once(plain, "connect"), lost]);
    const socket = (await this.tls?.handshake(plain, this)) ?? plain;
    const scheme = this.tls === undefined ? "http" : "https";
    const session = connectHttp2(`${scheme}://${this.#address}`, { createConnection: () => socket });
    session.on("error", unusable).on("goaway", unusable).on("close", unusable);
    await Promise.race([once(session, "remoteSettings"), lost]);
    this.#ping(session);
    return session;
  }

  /** Ends the connection if the broker does not answer a ping. Pings only while calls are running. */
  #ping(session: ClientHttp2Session): void {
    const { "grpc.keepalive_time_ms": intervalMs, "grpc.keepalive_timeout_ms": timeoutMs = 20_000 } = this.#options;
    if (intervalMs === undefined) return;
    let isUnanswered = false;
    const pings = systemClock.every(intervalMs, () => {
      if (isUnanswered || this.#calls === 0 || session.destroyed) return;
      isUnanswered = true;
      const timeout = systemClock.after(timeoutMs, () => session.destroy());
      session.ping((error) => {
        // A session that is closing cancels its pings. If its last calls hang, the timeout ends them.
        if (error !== null && !session.destroyed) return;
        isUnanswered = false;
        timeout.cancel();
      });
    });
    session.once("close", () => pings.cancel());
  }
}

export const dialHttp2: Dial = (address, options, tls) => new Http2Channel(address, options, tls);
