import { QuireError } from "../../../base/errors.ts";
import { mqttLimits } from "../model/mqtt-limits.ts";
import type { EvictionReason } from "../state/sessions/ledger.ts";

export function evictionError(why: EvictionReason): QuireError {
  if (why === "taken over")
    return new QuireError(
      "MEMBER_FENCED",
      "another connection with this client id has taken over the session; give each client its own id",
    );
  if (why === "deleted") return new QuireError("CANCELLED", "an administrator has deleted the session");
  return new QuireError(
    "LEADER_UNKNOWN",
    "this broker has lost touch with the coordinator of the session; connect again, if possible to another broker",
  );
}

export const connectOvertaken = (): QuireError =>
  new QuireError(
    "DEADLINE",
    "another connection with this client id has begun while this one waited for its coordinator; " +
      "connect again to replace it",
  );

export function coordinatorFull(): QuireError {
  const limit = mqttLimits.coordinator.sessionBytes;
  const message =
    `the sessions of a coordinator have reached their limit of ${limit} bytes; ` +
    "delete unused sessions, or lower mqtt.sessionExpiryMsMax";
  return new QuireError("QUOTA_EXCEEDED", message, { details: { limit } });
}

export const leftBehind = (): QuireError =>
  new QuireError("THROTTLED", "the connection has ended while too many messages waited for their topics");
