/** What the handlers of RocketMQ's methods get from the server, and what they give to it. */

import type { Logger, Metrics } from "../../../base/ports.ts";
import type { SessionCall } from "../../../server/security/session-call.ts";
import type { RocketmqRouting } from "../service/rocketmq-routing.ts";
import type { Consumers } from "./consume/consumers.ts";
import type {
  Init,
  Proto,
  ReceiveMessageRequest,
  ReceiveMessageResponse,
  TelemetryCommand,
  UnaryName,
} from "./messages.ts";

export interface RocketmqSettings {
  readonly autoCreateTopics: boolean;
  readonly vipChannel: boolean;
  readonly delayLevels: readonly number[];
  readonly transactionCheckAfterMs: number;
  readonly transactionCheckIntervalMs: number;
  readonly transactionChecksMax: number;
  /** The limit of topics that have none of their own. */
  readonly recordBytesMax: number;
}

/** One object for each broker. */
export interface RocketmqEdge {
  readonly routing: RocketmqRouting;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly settings: RocketmqSettings;
  readonly consumers: Consumers;
}

/**
 * A call that has passed the login. Its handler checks permissions and charges quotas. The signal is aborted at every
 * end, also after a success.
 */
export type RocketmqCall = SessionCall & {
  /** The header `x-mq-client-id`, which is unique for each client object. Never empty. */
  readonly clientId: string;
  /** Orders the receives of one client. Other calls lack it. */
  readonly sentAt?: string;
  /** The header `x-mq-language` of a unary call. */
  readonly language?: string;
};

/** The status of the response defaults to OK. @throws Refusal, QuireError */
export type UnaryHandler<Name extends UnaryName> = (
  edge: RocketmqEdge,
  request: Proto<`${Name}Request`>,
  call: RocketmqCall,
) => Promise<Init<Proto<`${Name}Response`>>>;

export interface Received {
  /** All responses of the stream, including the one with the status. */
  readonly responses: readonly ReceiveMessageResponse[];
  /** Called if no response is written, because the call has ended or the client does not read. */
  undelivered(): void;
}

export type ReceiveHandler = (
  edge: RocketmqEdge,
  request: ReceiveMessageRequest,
  call: RocketmqCall,
) => Promise<Received>;

/** Drops the command and returns false if the client lags or the stream has ended. */
export type SendCommand = (command: Init<TelemetryCommand>) => boolean;

/** The returned function gets the client's commands one at a time. A rejection ends the stream, like `fail`. */
export type TelemetryHandler = (
  edge: RocketmqEdge,
  call: RocketmqCall,
  stream: { readonly send: SendCommand; fail(error: unknown): void },
) => (command: TelemetryCommand) => Promise<void>;

export type RocketmqHandlers = { readonly [Name in UnaryName]?: UnaryHandler<Name> } & {
  readonly ReceiveMessage?: ReceiveHandler;
  readonly Telemetry?: TelemetryHandler;
};
