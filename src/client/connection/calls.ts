import { GrpcStatus, QuireError, toQuireError } from "../../base/errors.ts";
import { isAtLimit, mayRetryRead, retryDelayMs } from "../../base/retry.ts";
import { abortable, anySignal, pause } from "../../base/waiting.ts";
import { callUnary } from "../../wire/call.ts";
import type { Init } from "../../wire/messages/messages.ts";
import type { UnaryMethod } from "../../wire/method.ts";
import { isGrpcLimit } from "../../wire/status.ts";
import { isUnreachable } from "../access/refusal.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import type { ClientPorts } from "../shared/client-ports.ts";
import { BrokerLeftError, othersInTurn } from "./broker-waits.ts";
import { type Connections, closedError, type Purpose } from "./connections.ts";

export interface CallLimits {
  /**
   * The time limit in milliseconds for each request of the call, including retries. A long list takes several requests.
   * Default: `requestTimeoutMs` of `connect`, but `adminTimeoutMs` for requests that change something, and
   * `deliveryTimeoutMs` for `Topic.offsets`.
   */
  readonly timeoutMs?: number;
  /**
   * If this signal is aborted, the call rejects with the signal's reason. The brokers may still carry out the request.
   */
  readonly signal?: AbortSignal;
}

/** The names of the options in `CallLimits`. @internal */
export const LIMIT_NAMES = ["timeoutMs", "signal"];

/**
 * The factor by which a call's patience grows after it has left a broker. On a slow link, a health check waits behind
 * the call's own response, so every broker seems to hang.
 */
const PATIENCE_GROWTH = 8;

interface Attempts {
  readonly onOutcomeUnknown?: (() => void) | undefined;
  /** The address for the first attempt. */
  readonly first?: string | undefined;
  readonly purpose?: Purpose | undefined;
  /** Whether an attempt takes long even at a healthy broker. */
  readonly isLong?: boolean;
}

/**
 * Makes unary calls. Any broker can answer them, because brokers forward requests to the broker in charge. A failed
 * call can therefore be retried at another broker.
 *
 * @internal
 */
export class Calls {
  readonly #options: ClientOptions;
  readonly #ports: ClientPorts;
  readonly #connections: Connections;
  readonly #addresses: () => readonly string[];
  readonly #closing: AbortSignal;
  /**
   * The address of the broker that answered the last successful call. Undefined after a call to this broker has failed.
   */
  #preferred: string | undefined;

  constructor(
    options: ClientOptions,
    ports: ClientPorts,
    connections: Connections,
    addresses: () => readonly string[],
    closing: AbortSignal,
  ) {
    this.#options = options;
    this.#ports = ports;
    this.#connections = connections;
    this.#addresses = addresses;
    this.#closing = closing;
  }

  /**
   * Sends a request and returns the response. Retries until the time limit, unless the error shows that a retry cannot
   * help.
   *
   * @param onOutcomeUnknown only for requests that change something; called before a retry if the failed attempt may
   *   have been carried out. It throws if the request must not be repeated
   * @throws QuireError the error of the last attempt, or CANCELLED if the client is closed. Three errors are replaced:
   * - A failure to connect is replaced by an earlier refusal of another broker, which names the cause.
   * - Without `onOutcomeUnknown`, DEADLINE is replaced by the error of the previous attempt, if there was one, because
   *   that error names the cause.
   * - With `onOutcomeUnknown`, an error of gRPC about a limit, such as the size of the response, is replaced by
   *   WRITE_OUTCOME_UNKNOWN.
   */
  call<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Init<Request>,
    limits: CallLimits = {},
    onOutcomeUnknown?: () => void,
  ): Promise<Response> {
    return this.#call(method, request, limits, { onOutcomeUnknown });
  }

  /**
   * Like `call`, for a long poll or a request with much data that may be repeated. The first attempt goes to the broker
   * at `address`, which saves the forwarding.
   */
  callAt<Request, Response>(
    address: string | undefined,
    method: UnaryMethod<Request, Response>,
    request: Init<Request>,
    limits: CallLimits,
    purpose?: Purpose,
  ): Promise<Response> {
    return this.#call(method, request, limits, { first: address, purpose, isLong: true });
  }

  #call<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Init<Request>,
    limits: CallLimits,
    attempts: Attempts,
  ): Promise<Response> {
    const signal = anySignal(limits.signal, this.#closing);
    return this.#attempt(method, request, limits, { ...attempts, signal });
  }

  async #attempt<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Init<Request>,
    limits: CallLimits,
    attempts: Attempts & { readonly signal: AbortSignal },
  ): Promise<Response> {
    const { onOutcomeUnknown, first, purpose = "control", isLong = false, signal } = attempts;
    const { waits } = this.#connections;
    const { clock, random } = this.#ports;
    const deadlineMs = clock.monotonicMs() + (limits.timeoutMs ?? this.#options.requestTimeoutMs);
    let previousError: QuireError | undefined;
    let failedAddress: string | undefined;
    let patience = 1;
    for (let attempt = 1; ; attempt++) {
      limits.signal?.throwIfAborted();
      if (this.#closing.aborted) throw closedError();
      const addresses = this.#addresses();
      const address = (attempt === 1 ? first : undefined) ?? this.#choose(addresses, failedAddress);
      const terms = {
        address,
        isOverdue: isLong ? undefined : (waitedMs: number) => waits.isSlow(waitedMs / patience),
        // A broker that still answers knows the outcome of a change. Only waiting for it keeps that outcome known.
        needsReadyBroker: onOutcomeUnknown === undefined,
      };
      const remainingMs = (): number => Math.max(1, deadlineMs - clock.monotonicMs());
      let isSent = false;
      try {
        const response = await waits.attempt(terms, signal, async (ended) => {
          const client = await abortable(this.#connections.ready(address, purpose, remainingMs()), ended);
          isSent = true;
          return await callUnary(client, method, request, { deadline: clock.wallMs() + remainingMs(), signal: ended });
        });
        this.#preferred = hasUnavailableParts(response)
          ? addresses[(addresses.indexOf(address) + 1) % addresses.length]
          : address;
        return response;
      } catch (thrown) {
        limits.signal?.throwIfAborted();
        if (this.#closing.aborted) throw closedError();
        const error = toQuireError(thrown);
        failedAddress = address;
        if (error instanceof BrokerLeftError && isSent) patience *= PATIENCE_GROWTH;
        if (this.#preferred === address) this.#preferred = undefined;
        // If a broker is unreachable, there is no pause before the next attempt, which usually goes to another broker.
        // After as many attempts as there are brokers, every retry follows a pause.
        const delayMs =
          isUnreachable(error) && attempt < addresses.length ? 0 : retryDelayMs(attempt, this.#options, random, error);
        const clearest = clearerError(previousError, error, { isSent, isChange: onOutcomeUnknown !== undefined });
        if (!mayRetryRead(error) || isAtLimit(error) || clock.monotonicMs() + delayMs >= deadlineMs) {
          throw onOutcomeUnknown !== undefined && isSent && isGrpcLimit(error) ? outcomeUnknown(error) : clearest;
        }
        previousError = clearest;
        if (isSent && (error.reason === "BROKER_UNREACHABLE" || error.retry === "idempotent" || isGrpcLimit(error)))
          onOutcomeUnknown?.();
        await pause(clock, delayMs, signal);
      }
    }
  }

  #choose(addresses: readonly string[], failedAddress: string | undefined): string {
    const preferred = addresses.filter((address) => address === this.#preferred);
    return this.#connections.waits.choose([...preferred, ...othersInTurn(addresses, failedAddress)], failedAddress);
  }
}

/** Returns the error of the previous attempt if it says more about the cause than the last one. */
function clearerError(
  previous: QuireError | undefined,
  last: QuireError,
  { isSent, isChange }: { readonly isSent: boolean; readonly isChange: boolean },
): QuireError {
  if (previous === undefined) return last;
  if (last.reason === "DEADLINE") return isChange ? last : previous;
  return last.reason === "BROKER_UNREACHABLE" && !isSent && !isUnreachable(previous) ? previous : last;
}

/**
 * A broker that is cut off from the others still answers requests for offsets, with an error for each partition. The
 * caller's retry must go elsewhere.
 */
const hasUnavailableParts = (response: unknown): boolean =>
  (response as { readonly answers?: readonly { readonly error: { readonly code: number } | null }[] }).answers?.some(
    ({ error }) => error?.code === GrpcStatus.UNAVAILABLE,
  ) === true;

const outcomeUnknown = (cause: QuireError): QuireError =>
  new QuireError(
    "WRITE_OUTCOME_UNKNOWN",
    `the request may have been carried out: ${cause.message}; check the result before you repeat it`,
    { cause },
  );
