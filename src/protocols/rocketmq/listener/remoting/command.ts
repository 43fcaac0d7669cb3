/** The requests and responses of the Remoting protocol, without their form on the wire. */

/** A request of a client. */
export interface Command {
  readonly code: number;
  /** The client's number of the request, which rises with each one and wraps around. */
  readonly opaque: number;
  /** The header's `extFields`. */
  readonly fields: Readonly<Record<string, string | undefined>>;
  /** A slice of the socket's bytes, so copy what outlives the request. Empty if there is none. */
  readonly body: Buffer;
  /** Whether the client expects no answer. */
  readonly isOneWay: boolean;
  /** The client's release, as its place in RocketMQ's list of releases. */
  readonly version: number;
  /** Such as JAVA or GO. */
  readonly language: string;
}

/** Every value is sent as text. Undefined ones are left out. */
export type Fields = Readonly<Record<string, string | number | bigint | boolean | undefined>>;

export interface Answer {
  /** Default: SUCCESS. */
  readonly code?: ResponseCode;
  /** Clients put it into their exceptions and logs. */
  readonly remark?: string;
  readonly fields?: Fields;
  readonly body?: Buffer | readonly Buffer[];
  /**
   * Is sent instead if many answers are unsent. Long polls that end together would all find room if each looked for
   * itself.
   */
  readonly whenLagging?: Answer;
}

export const RequestCode = {
  SEND_MESSAGE: 10,
  PULL_MESSAGE: 11,
  QUERY_CONSUMER_OFFSET: 14,
  UPDATE_CONSUMER_OFFSET: 15,
  SEARCH_OFFSET_BY_TIMESTAMP: 29,
  GET_MAX_OFFSET: 30,
  GET_MIN_OFFSET: 31,
  GET_EARLIEST_MSG_STORETIME: 32,
  HEART_BEAT: 34,
  UNREGISTER_CLIENT: 35,
  CONSUMER_SEND_MSG_BACK: 36,
  END_TRANSACTION: 37,
  GET_CONSUMER_LIST_BY_GROUP: 38,
  /** To a client. */
  CHECK_TRANSACTION_STATE: 39,
  /** To a client. */
  NOTIFY_CONSUMER_IDS_CHANGED: 40,
  LOCK_BATCH_MQ: 41,
  UNLOCK_BATCH_MQ: 42,
  CHECK_CLIENT_CONFIG: 46,
  GET_ROUTEINFO_BY_TOPIC: 105,
  SEND_MESSAGE_V2: 310,
  SEND_BATCH_MESSAGE: 320,
  SEND_REPLY_MESSAGE: 324,
  SEND_REPLY_MESSAGE_V2: 325,
  /** To a client. */
  PUSH_REPLY_MESSAGE_TO_CLIENT: 326,
  LITE_PULL_MESSAGE: 361,
  RECALL_MESSAGE: 370,
} as const;

export const ResponseCode = {
  SUCCESS: 0,
  SYSTEM_ERROR: 1,
  SYSTEM_BUSY: 2,
  REQUEST_CODE_NOT_SUPPORTED: 3,
  MESSAGE_ILLEGAL: 13,
  SERVICE_NOT_AVAILABLE: 14,
  VERSION_NOT_SUPPORTED: 15,
  NO_PERMISSION: 16,
  TOPIC_NOT_EXIST: 17,
  PULL_NOT_FOUND: 19,
  PULL_RETRY_IMMEDIATELY: 20,
  PULL_OFFSET_MOVED: 21,
  QUERY_NOT_FOUND: 22,
  SUBSCRIPTION_PARSE_FAILED: 23,
  SUBSCRIPTION_NOT_EXIST: 24,
  SUBSCRIPTION_NOT_LATEST: 25,
  SUBSCRIPTION_GROUP_NOT_EXIST: 26,
  INVALID_PARAMETER: 29,
  ILLEGAL_OPERATION: 604,
} as const;
export type ResponseCode = (typeof ResponseCode)[keyof typeof ResponseCode];
