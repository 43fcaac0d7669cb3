import type { CallContext } from "../../base/call-context.ts";
import { QuireError, toQuireError } from "../../base/errors.ts";
import { NoAnswerError } from "../../base/no-answer-error.ts";
import type { Metrics } from "../../base/ports.ts";
import { wasNeverSent } from "../../wire/describe-failure.ts";
import { forwardingHeaders } from "../../wire/forwarding.ts";
import type { Init } from "../../wire/messages/messages.ts";
import type { UnaryMethod } from "../../wire/method.ts";
import { isGrpcLimit } from "../../wire/status.ts";
import type { BrokerInfo, ClusterView } from "../cluster/view.ts";
import type { PeerClient } from "./peer-client.ts";

/** Forwards requests of the public API to the peer addresses of other brokers. */
export class ForwardedCalls {
  readonly #client: PeerClient;
  readonly #view: Pick<ClusterView, "isAlive">;
  readonly #metrics: Metrics;

  constructor(client: PeerClient, view: Pick<ClusterView, "isAlive">, metrics: Metrics) {
    this.#client = client;
    this.#view = view;
    this.#metrics = metrics;
  }

  /**
   * Forwards one request with the deadline, the abort signal and the caller of `context`.
   *
   * @throws QuireError the refusal of the broker; `NoAnswerError` if no answer came
   */
  async call<Request, Response>(
    to: BrokerInfo,
    context: CallContext,
    method: UnaryMethod<Request, Response>,
    request: Init<Request>,
  ): Promise<Response> {
    this.#metrics.counter("quire_requests_forwarded_total", { method: method.path }).add();
    if (!this.#view.isAlive(to.nodeId))
      throw new NoAnswerError(new QuireError("BROKER_UNREACHABLE", `broker ${to.nodeId} is not connected`), false);
    const options = {
      nodeId: to.nodeId,
      timeoutMs: context.remainingMs(),
      signal: context.signal,
      metadata: forwardingHeaders(context.caller),
    };
    try {
      return await this.#client.call(to.peerAddress, method, request, options);
    } catch (thrown) {
      const error = toQuireError(thrown);
      throw isUnanswered(error) ? new NoAnswerError(error, !wasNeverSent(error)) : error;
    }
  }
}

/**
 * Whether the call ended without an answer from the broker: the connection failed, the deadline passed, the call was
 * cancelled, or it exceeded a limit of gRPC.
 */
const isUnanswered = (error: QuireError): boolean =>
  ["BROKER_UNREACHABLE", "DEADLINE", "CANCELLED"].includes(error.reason) || isGrpcLimit(error);
