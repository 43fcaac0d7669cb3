import type { CallContext } from "../base/call-context.js";
import type { BrokerInfo } from "../core/cluster/view.js";
import type { Init } from "../wire/messages/messages.js";
import type { UnaryMethod } from "../wire/method.js";

/** Sends requests of the public API to other brokers, which treat them as forwarded requests. */
export interface BrokerCalls {
  /**
   * Sends one request with the deadline, the abort signal and the caller of `context`.
   *
   * @throws QuireError the refusal of the broker; `NoAnswerError` if no answer came
   */
  call<Request, Response>(
    to: BrokerInfo,
    context: CallContext,
    method: UnaryMethod<Request, Response>,
    request: Init<Request>,
  ): Promise<Response>;
}
