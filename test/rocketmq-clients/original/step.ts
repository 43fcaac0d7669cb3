import type { Texts } from "../../protocols/rocketmq/support/remoting-frames.ts";
import type { ConsumerRole, Filter, TopicRole } from "./plan.ts";

/** `soon` is awaited. `never` lies after the end of the test, and `beyond` after RocketMQ's limit. */
export type When = "past" | "soon" | "never" | "beyond" | "garbage";

export interface Delay {
  readonly property: "DELAY" | "TIMER_DELAY_SEC" | "TIMER_DELAY_MS" | "TIMER_DELIVER_MS";
  readonly when: When;
}

interface Content {
  /** Is unique in the sequence, and becomes the property `n`. */
  readonly n: number;
  readonly bytes: number;
  readonly properties: Texts;
  /** The length of a further property. */
  readonly padding?: number;
}

export interface RemotingMessage extends Content {
  readonly flag: number;
}

export interface GrpcMessage extends Content {
  readonly id: string;
  readonly tag?: string;
  readonly keys?: readonly string[];
  readonly messageGroup?: string;
  readonly traceContext?: string;
  readonly bornHost?: string;
  readonly isCompressed?: boolean;
  readonly when?: When;
  readonly priority?: number;
  readonly checkAfterMs?: number;
  /** Default: the type that fits the other fields. */
  readonly messageType?: number;
}

export interface Queue {
  readonly topic: TopicRole;
  readonly queueId: number;
}

/** A part of the answers about a queue that is the same on both sides. */
export interface Facts {
  readonly hasLocked: boolean;
  readonly startsAtTime: boolean;
  readonly storesStart: boolean;
  readonly hasQueue: boolean;
  /** The number of messages in the queue. */
  readonly end: number;
}

export interface Sending extends Queue {
  readonly hasLongNames: boolean;
  readonly reconsumeTimes?: number;
}

export interface Ending {
  readonly awaitsCheck: boolean;
  readonly outcome: "commit" | "rollback" | "unknown";
}

/** `own` comes in time, and `late` after the delivery. */
export type RecallHandle = "own" | "late" | "garbage" | "otherTopic";

interface Pull extends Queue {
  readonly offset: number;
  readonly count: number;
  readonly filter: Filter;
  /** With `nowhere`, the pull refers to the heartbeat of a group that has sent none. */
  readonly filterIn: "pull" | "heartbeat" | "nowhere";
  readonly waitMs?: number;
  readonly commitOffset?: number;
  readonly isLite: boolean;
}

export interface RemotingSteps {
  route: { readonly topic: TopicRole | "TBW102"; readonly isStandardOnly: boolean };
  send: Sending & { readonly message: RemotingMessage; readonly compression?: number; readonly delay?: Delay };
  batch: Sending & { readonly messages: readonly RemotingMessage[] };
  transaction: Sending & Ending & { readonly message: RemotingMessage };
  recall: { readonly message: RemotingMessage; readonly handle: RecallHandle };
  request: Sending & { readonly message: RemotingMessage; readonly replier: number; readonly isAwaited: boolean };
  join: object;
  leave: { readonly closes: boolean };
  pull: Pull;
  /** A send while a pull waits at the end of the queue. */
  wake: { readonly sender: number; readonly message: RemotingMessage };
  checkFilter: { readonly filter: Filter };
  queryOffset: Queue & { readonly setZeroIfNotFound?: boolean };
  updateOffset: Queue & { readonly offset: number };
  lookUp: Queue & { readonly what: "min" | "max" | "earliestTime" };
  search: Queue & { readonly time: "before" | "after" | number; readonly boundaryType?: string };
  lock: { readonly queueIds: readonly number[]; readonly unlocks: boolean };
  sendBack: { readonly topic: TopicRole; readonly which: number; readonly level: number; readonly retriesMax: number };
  sendToRetry: { readonly message: RemotingMessage; readonly reconsumeTimes: number; readonly retriesMax: number };
  /** A request without fields and body. */
  bare: { readonly code: number };
}

interface Held {
  readonly consumer: ConsumerRole;
  /** Selects one of the messages that the consumer holds. */
  readonly which: number;
}

export interface GrpcSteps {
  grpcRoute: { readonly topic: TopicRole; readonly isAssignment: boolean };
  grpcSettings: { readonly consumer?: ConsumerRole };
  grpcPresence: { readonly consumer?: ConsumerRole; readonly terminates: boolean };
  grpcSend: { readonly topic: TopicRole; readonly messages: readonly GrpcMessage[] };
  grpcTransaction: Ending & { readonly message: GrpcMessage; readonly isIdKnown: boolean };
  grpcRecall: { readonly message: GrpcMessage; readonly handle: RecallHandle };
  receive: { readonly consumer: ConsumerRole; readonly batchSize: number };
  /** A receive of a group for which no message exists. */
  probe: {
    readonly topic: TopicRole;
    readonly batchSize: number;
    readonly invisibleMs: number;
    readonly waitMs: number;
  };
  receiveInOrder: object;
  ack: Held & { readonly handles: readonly ("own" | "garbage")[]; readonly repeats: boolean };
  changeInvisible: Held & { readonly invisibleMs: number };
  forward: Held;
  /** Sends a message, and lets its invisible time end. */
  expire: { readonly message: GrpcMessage };
  unserved: { readonly method: "GetOffset" | "QueryOffset" | "UpdateOffset" };
}

/** The last step looks for messages that should not have come. */
type Steps = RemotingSteps & GrpcSteps & { audit: object };

export type Kind = keyof Steps;

/** `client` selects the connection, and with it Quire's broker. */
export type Step<Of extends Kind = Kind> = { [K in Of]: { readonly kind: K; readonly client: number } & Steps[K] }[Of];
