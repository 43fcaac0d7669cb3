/** The reason codes of MQTT 5, and their relation to Quire's errors and to the return codes of MQTT 3.1.1. */
import { QuireError, type Reason } from "../../../base/errors.ts";
import { type CloseReason, ConnectionRefusal } from "../../../server/listener/connection-refusal.ts";

export const Code = {
  success: 0x00,
  noSubscription: 0x11,
  /** The lowest code of a failure. */
  unspecified: 0x80,
  malformed: 0x81,
  protocolError: 0x82,
  unsupportedVersion: 0x84,
  invalidClientId: 0x85,
  badCredentials: 0x86,
  notAuthorized: 0x87,
  unavailable: 0x88,
  busy: 0x89,
  shuttingDown: 0x8b,
  badAuthenticationMethod: 0x8c,
  keepAliveTimeout: 0x8d,
  takenOver: 0x8e,
  invalidFilter: 0x8f,
  invalidName: 0x90,
  unknownPacketId: 0x92,
  receiveMaxExceeded: 0x93,
  invalidAlias: 0x94,
  tooLarge: 0x95,
  quotaExceeded: 0x97,
  administrativeAction: 0x98,
  connectTimeExceeded: 0xa0,
} as const;

/** Closes a connection with a reason code. */
export class MqttRefusal extends ConnectionRefusal {
  readonly code: number;

  constructor(code: number, reason: CloseReason, message: string) {
    super(reason, message);
    this.code = code;
  }
}

export const malformed = (message: string): MqttRefusal => new MqttRefusal(Code.malformed, "malformed", message);
export const protocolError = (message: string): MqttRefusal =>
  new MqttRefusal(Code.protocolError, "malformed", message);

type Codes = Partial<Record<Reason, number>> & { readonly other: number };

const REFUSALS = {
  PERMISSION_DENIED: Code.notAuthorized,
  INVALID_NAME: Code.invalidName,
  RECORD_TOO_LARGE: Code.tooLarge,
  QUOTA_EXCEEDED: Code.quotaExceeded,
  THROTTLED: Code.quotaExceeded,
  INTERNAL: Code.unspecified,
};

/** Each packet allows only some codes. */
const CODES: Readonly<Record<"connack" | "puback" | "suback" | "disconnect", Codes>> = {
  connack: {
    ...REFUSALS,
    CREDENTIALS_REFUSED: Code.badCredentials,
    CREDENTIALS_EXPIRED: Code.badCredentials,
    CREDENTIALS_REQUIRED: Code.notAuthorized,
    ENCRYPTION_REQUIRED: Code.notAuthorized,
    other: Code.unavailable,
  },
  puback: {
    ...REFUSALS,
    RECORD_TOO_LARGE: Code.quotaExceeded,
    QUEUE_FULL: Code.quotaExceeded,
    other: Code.unspecified,
  },
  // A denial is 0x80 in both versions, because clients that began with 3.1.1, and Eclipse Paho's tests, look for this
  // code alone.
  suback: { INVALID_NAME: Code.invalidFilter, QUOTA_EXCEEDED: Code.quotaExceeded, other: Code.unspecified },
  disconnect: {
    ...REFUSALS,
    CREDENTIALS_REFUSED: Code.notAuthorized,
    CREDENTIALS_EXPIRED: Code.connectTimeExceeded,
    MEMBER_FENCED: Code.takenOver,
    BUFFER_FULL: Code.quotaExceeded,
    CANCELLED: Code.administrativeAction,
    SHUTTING_DOWN: Code.shuttingDown,
    other: Code.busy,
  },
};

export function codeOf(packet: keyof typeof CODES, error: unknown): number {
  if (error instanceof MqttRefusal) return error.code;
  if (error instanceof QuireError) return CODES[packet][error.reason] ?? CODES[packet].other;
  return error instanceof ConnectionRefusal ? CODES[packet].other : Code.unspecified;
}

/** Whether the same CONNECT can succeed soon, without a change by anybody. A full quota may stay full. */
export const isTransient = (error: unknown): boolean =>
  error instanceof QuireError && error.retry !== "never" && error.reason !== "QUOTA_EXCEEDED";

/** Returns the Reason String. The details of a fault stay in the log. */
export const textOf = (error: unknown): string =>
  error instanceof ConnectionRefusal || (error instanceof QuireError && error.reason !== "INTERNAL")
    ? error.message
    : "the broker has failed; see its log";

/** The return codes of a CONNACK in MQTT 3.1.1. Other failures close the connection without one. */
const RETURN_CODES: Readonly<Record<number, number>> = {
  [Code.unsupportedVersion]: 1,
  [Code.invalidClientId]: 2,
  [Code.unspecified]: 3,
  [Code.unavailable]: 3,
  [Code.quotaExceeded]: 3,
  [Code.badCredentials]: 4,
  [Code.notAuthorized]: 5,
};

/**
 * Returns the code for a client of MQTT 3.1.1, or undefined. That version has no code for a will that cannot be
 * stored. The client would take a closed socket for a failure of the network, so it gets "not authorized".
 */
export function returnCodeOf(error: unknown): number | undefined {
  const isAboutWill = error instanceof QuireError && ["INVALID_NAME", "RECORD_TOO_LARGE"].includes(error.reason);
  return RETURN_CODES[isAboutWill ? Code.notAuthorized : codeOf("connack", error)];
}
