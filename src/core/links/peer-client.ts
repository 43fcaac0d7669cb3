import type { Metadata } from "@grpc/grpc-js";
import { QuireError, toQuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { onAbort } from "../../base/on-abort.ts";
import type { Clock, Timer } from "../../base/ports.ts";
import { callUnary } from "../../wire/call.ts";
import { EXPECTED_NODE, ON_TLS_HANDSHAKE, peerChannelOptions } from "../../wire/channel-options.ts";
import type { Init } from "../../wire/messages/messages.ts";
import type { UnaryMethod } from "../../wire/method.ts";
import { backupService, copyService, fetchService } from "../../wire/services.ts";
import type { Channel, Dial } from "../../wire/transport.ts";

export interface PeerCallOptions {
  /** The call fails with DEADLINE after this time. */
  readonly timeoutMs: number;
  /**
   * The broker that must answer, if it is known. With TLS, nothing is sent to a broker whose certificate names another
   * one.
   */
  readonly nodeId?: number | undefined;
  readonly metadata?: Metadata;
  readonly signal?: AbortSignal;
}

interface Call {
  readonly nodeId: number | undefined;
  readonly ended: AbortController;
}

interface Connection {
  /** The key in `#connections`. */
  readonly key: string;
  readonly address: string;
  readonly channel: Channel;
  /** The broker that the last call has expected. */
  nodeId: number | undefined;
  /** The number of calls in progress. */
  calls: number;
  /** When the last call ended. */
  endedMs: number;
  /** When the last answer arrived, or a TLS handshake must end. A refusal is an answer too. */
  answeredMs: number;
}

/**
 * The time after which an idle connection is closed. The check runs at the same interval, so the connection may stay
 * open for up to twice this time.
 */
const IDLE_MS_MAX = 60_000;
/**
 * A connection is replaced when a call reaches its deadline and no answer has arrived on the connection for at least
 * this time. The time before the call does not count. A network failure can break a connection without an error.
 */
const SILENT_MS_MAX = 1_000;
/** The time for answers that are on their way when a link goes down, for example from a broker that stops. */
const LAST_ANSWERS_MS = 200;
/** A call that fails with one of these error reasons counts as unanswered. */
const UNANSWERED: ReadonlySet<string> = new Set(["BROKER_UNREACHABLE", "DEADLINE", "CANCELLED"]);
const LARGE_RESPONSES: ReadonlySet<string> = new Set(
  [
    fetchService.Fetch,
    copyService.ReadCopy,
    backupService.ExportBatches,
    backupService.CaptureJobs,
    backupService.ExportJobDetails,
    backupService.ExportHalfMessages,
  ].map(({ path }) => path),
);

/**
 * Sends unary requests to other brokers, over one connection for each address. These connections are separate from
 * those of `PeerLink`, so that a large request does not delay votes and heartbeats. Fetches have a second connection,
 * because large requests and large responses on one connection can block each other for ever.
 */
export class PeerClient {
  readonly #dial: Dial;
  readonly #clock: Clock;
  readonly #verifiesNodes: boolean;
  readonly #connections = new Map<string, Connection>();
  readonly #calls = new Set<Call>();
  #idleTimer: Timer | undefined;

  /**
   * With `verifiesNodes`, `dial` checks the node id in a handshake, so calls that expect different brokers cannot share
   * a connection.
   */
  constructor(dial: Dial, clock: Clock, { verifiesNodes = false } = {}) {
    this.#verifiesNodes = verifiesNodes;
    this.#dial = dial;
    this.#clock = clock;
  }

  /** @throws QuireError the refusal of the broker, or the reason why no answer came */
  async call<Request, Response>(
    address: string,
    method: UnaryMethod<Request, Response>,
    request: Init<Request>,
    { timeoutMs, nodeId, signal, ...options }: PeerCallOptions,
  ): Promise<Response> {
    const connection = this.#connection(
      address,
      this.#verifiesNodes ? nodeId : undefined,
      LARGE_RESPONSES.has(method.path),
    );
    const startedMs = this.#clock.monotonicMs();
    connection.calls += 1;
    connection.nodeId = nodeId ?? connection.nodeId;
    const call: Call = { nodeId, ended: new AbortController() };
    this.#calls.add(call);
    const cancel = (): void => call.ended.abort(signal?.reason);
    if (signal?.aborted === true) cancel();
    const stopListening = signal && onAbort(signal, cancel);
    let failure: string | undefined;
    try {
      return await callUnary(connection.channel, method, request, {
        ...options,
        signal: call.ended.signal,
        deadline: this.#clock.wallMs() + timeoutMs,
      });
    } catch (thrown) {
      const error = this.#calls.has(call) ? toQuireError(thrown) : toQuireError(call.ended.signal.reason);
      failure = error.reason;
      throw error;
    } finally {
      stopListening?.();
      this.#calls.delete(call);
      this.#callEnded(connection, { startedMs, failure });
    }
  }

  /**
   * Ends the calls to a broker whose link has gone down with BROKER_UNREACHABLE. Later calls use new connections,
   * because TCP may pause for minutes on a connection that has lost packets.
   */
  peerDown(nodeId: number): void {
    for (const connection of this.#connections.values()) {
      if (connection.nodeId === nodeId) this.#retire(connection);
    }
    const calls = [...this.#calls].filter((call) => call.nodeId === nodeId);
    if (calls.length === 0) return;
    this.#clock.after(LAST_ANSWERS_MS, () => {
      const message = `the link to broker ${nodeId} went down before it answered`;
      const error = new QuireError("BROKER_UNREACHABLE", message, { details: { nodeId } });
      for (const call of calls) if (this.#calls.delete(call)) call.ended.abort(error);
    });
  }

  /**
   * Lets later calls use new connections to a broker whose link has come up. A connection that was tried during the
   * outage would wait for TCP's next attempt, for up to seconds.
   */
  peerUp(address: string): void {
    const nowMs = this.#clock.monotonicMs();
    for (const connection of this.#connections.values()) {
      const isSilent = nowMs - connection.answeredMs >= SILENT_MS_MAX;
      if (connection.address === address && isSilent) this.#retire(connection);
    }
  }

  /** Closes all connections. Calls that were already sent continue. Calls that wait for a connection fail. */
  close(): void {
    this.#idleTimer?.cancel();
    this.#idleTimer = undefined;
    for (const { channel } of this.#connections.values()) channel.close();
    this.#connections.clear();
  }

  /** Its calls continue, and the last of them closes it. */
  #retire({ key, calls, channel }: Connection): void {
    this.#connections.delete(key);
    if (calls === 0) channel.close();
  }

  #connection(address: string, nodeId: number | undefined, isForFetches: boolean): Connection {
    const key = `${nodeId ?? ""}@${address}${isForFetches ? " fetches" : ""}`;
    const known = this.#connections.get(key);
    if (known !== undefined) return known;
    // A busy machine may not finish a handshake within the deadline of a call, however often it begins again.
    const awaitHandshake = (): void => {
      connection.answeredMs = this.#clock.monotonicMs() + limits.tlsHandshakeMs;
    };
    const connection: Connection = {
      key,
      address,
      channel: this.#dial(address, {
        ...peerChannelOptions,
        [EXPECTED_NODE]: nodeId,
        [ON_TLS_HANDSHAKE]: awaitHandshake,
      }),
      nodeId,
      calls: 0,
      endedMs: 0,
      answeredMs: 0,
    };
    this.#connections.set(key, connection);
    this.#idleTimer ??= this.#clock.every(IDLE_MS_MAX, () => this.#closeIdle());
    return connection;
  }

  #callEnded(
    connection: Connection,
    { startedMs, failure }: { readonly startedMs: number; readonly failure: string | undefined },
  ): void {
    const nowMs = this.#clock.monotonicMs();
    connection.calls -= 1;
    connection.endedMs = nowMs;
    if (failure === undefined || !UNANSWERED.has(failure)) connection.answeredMs = nowMs;
    const isSilent = failure === "DEADLINE" && nowMs - Math.max(startedMs, connection.answeredMs) >= SILENT_MS_MAX;
    // Removes the broken connection, so that the next call opens a new one. gRPC would wait before it reconnects, and
    // calls would fail in the meantime.
    if ((failure === "BROKER_UNREACHABLE" || isSilent) && this.#connections.get(connection.key) === connection)
      this.#connections.delete(connection.key);
    if (connection.calls === 0 && this.#connections.get(connection.key) !== connection) connection.channel.close();
  }

  #closeIdle(): void {
    const limitMs = this.#clock.monotonicMs() - IDLE_MS_MAX;
    for (const [key, { channel, calls, endedMs }] of this.#connections) {
      if (calls > 0 || endedMs > limitMs) continue;
      channel.close();
      this.#connections.delete(key);
    }
    if (this.#connections.size > 0) return;
    this.#idleTimer?.cancel();
    this.#idleTimer = undefined;
  }
}
