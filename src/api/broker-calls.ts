import type { CallContext } from "../base/call-context.ts";
import type { BrokerInfo } from "../core/cluster/view.ts";
import type { Init } from "../wire/messages/messages.ts";
import type { UnaryMethod } from "../wire/method.ts";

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
