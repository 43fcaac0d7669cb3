/** Decides about a CONNECT. */

import { shown } from "../../../../base/shown.ts";
import type { SessionLogin } from "../../../../server/listener/session-login.ts";
import { mqttLimits } from "../../model/mqtt-limits.ts";
import type { SessionClosing, SessionRequest } from "../../service/session-port.ts";
import type { Connect, Disconnect, Version } from "../codec/packets.ts";
import type { Properties } from "../codec/properties.ts";
import { packetLimits } from "../packet-limits.ts";
import { Code, MqttRefusal, protocolError } from "../reason-codes.ts";
import type { MqttEdge, MqttSettings } from "./mqtt-edge.ts";

export interface Terms {
  readonly request: Omit<SessionRequest, "call">;
  /** 0 for none. */
  readonly keepAliveSeconds: number;
  readonly connack: Properties;
}

/**
 * Returns the terms of a connection. Refuses an Authentication Method, because the password carries tokens and JWTs,
 * which every client can send.
 *
 * @throws MqttRefusal
 */
export function termsOf(connect: Connect, version: Version, { settings, sessions, random }: MqttEdge): Terms {
  const { cleanStart, will, authenticationMethod } = connect;
  const { receiveMax, packetBytesMax, queuedMax } = settings;
  if (authenticationMethod !== undefined) {
    const remedy = "send a password, a token or a JWT as the password";
    throw new MqttRefusal(
      Code.badAuthenticationMethod,
      "unsupported",
      `the Authentication Method ${shown(authenticationMethod)} is not supported; ${remedy}`,
    );
  }
  checkClientId(connect, version);
  const clientId = connect.clientId || `quire${random.uuid().split("-").join("")}`;
  const expirySeconds = cappedExpiry(connect.sessionExpirySeconds, settings);
  // A client of MQTT 3.1.1 cannot be told a shorter keep-alive.
  const capSeconds = version === 5 ? Math.ceil(settings.keepAliveMsMax / 1_000) : 0;
  const keepAliveSeconds =
    capSeconds === 0 ? connect.keepAliveSeconds : Math.min(connect.keepAliveSeconds || capSeconds, capSeconds);
  return {
    request: {
      clientId,
      cleanStart,
      will,
      queuedMax,
      expiryMs: expirySeconds * 1_000,
      inflightMax: Math.min(connect.receiveMax, settings.inflightMax),
    },
    keepAliveSeconds,
    connack: {
      receiveMax,
      // Only the announcement is lower: a larger packet is still read, and its message is stored if it fits.
      packetBytesMax:
        version === 5
          ? Math.min(
              packetBytesMax,
              sessions.storablePacketBytes({ clientId, cleanStart, expiryMs: expirySeconds * 1_000 }),
            )
          : packetBytesMax,
      aliasMax: packetLimits.aliases,
      assignedClientId: ifChanged(clientId, connect.clientId),
      sessionExpirySeconds: ifChanged(expirySeconds, connect.sessionExpirySeconds),
      keepAliveSeconds: ifChanged(keepAliveSeconds, connect.keepAliveSeconds),
    },
  };
}

const ifChanged = <Value>(granted: Value, asked: Value): Value | undefined => (granted === asked ? undefined : granted);

const cappedExpiry = (seconds: number, { sessionExpiryMsMax }: MqttSettings): number =>
  Math.min(seconds, Math.floor(sessionExpiryMsMax / 1_000));

function checkClientId({ clientId, cleanStart }: Connect, version: Version): void {
  const bytes = Buffer.byteLength(clientId);
  const bytesMax = mqttLimits.clientIdBytes;
  if (bytes > bytesMax)
    throw new MqttRefusal(
      Code.invalidClientId,
      "refused",
      `the client id has ${bytes} bytes; the limit is ${bytesMax}`,
    );
  if (bytes === 0 && version === 4 && !cleanStart)
    throw new MqttRefusal(Code.invalidClientId, "refused", "a persistent session needs a client id");
}

/**
 * A user name without a password proves nothing, so the certificate decides.
 *
 * @throws MqttRefusal; QuireError like `SessionLogin.logIn`
 */
export async function logIn(
  login: SessionLogin,
  { user, password }: Connect,
  { request }: Terms,
  foreignOrigin: string | undefined,
): Promise<void> {
  // Before a login, a client is anonymous only if the broker ignores passwords.
  if (foreignOrigin !== undefined && (password === "" || login.isAnonymous)) {
    const remedy = `add it to mqtt.origins${login.isAnonymous ? "" : ", or log in with a password or a token"}`;
    throw new MqttRefusal(
      Code.notAuthorized,
      "login",
      `the origin ${shown(foreignOrigin)} of the web page is not trusted; ${remedy}`,
    );
  }
  await (password === ""
    ? login.logIn(undefined, request.clientId)
    : login.logInWithPassword({ user, password }, request.clientId));
}

/** @param isLasting whether CONNECT has asked for a session that outlives the connection @throws MqttRefusal */
export function closingOf(
  { code, sessionExpirySeconds: seconds }: Disconnect,
  isPersistent: boolean,
  settings: MqttSettings,
): SessionClosing {
  const will = code === Code.success ? "discard" : "send";
  if (seconds === undefined) return { will };
  if (seconds > 0 && !isPersistent)
    throw protocolError("DISCONNECT cannot set a Session Expiry Interval if that of CONNECT was 0");
  return { will, expiryMs: cappedExpiry(seconds, settings) * 1_000 };
}
