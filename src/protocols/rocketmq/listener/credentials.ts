/**
 * The login of RocketMQ clients: each call names an access key, and carries an HMAC-SHA1 of its header
 * `x-mq-date-time`.
 */
import { createHmac, timingSafeEqual } from "node:crypto";
import { QuireError } from "../../../base/errors.ts";
import type { ActiveCall } from "../../../server/listener/grpc/active-call.ts";
import type { SignedCredentials } from "../../../server/security/logins/login.ts";
import type { LoginMessages } from "../../../server/security/logins/login-policy.ts";

export const LOGIN_MESSAGES: LoginMessages = {
  credentialsRequired:
    "this broker requires a login; " +
    'give the client an access key and its secret, which "quire token create --access-key" prints',
  encryptionRequired:
    "this broker accepts access keys only on connections with TLS; " +
    "enable TLS in the client and set tls.certFile on the brokers, or set auth.allowPlaintext",
};

/** The Go and C++ clients append `/REGION/SERVICE` to the access key. */
const AUTHORIZATION =
  /^MQv2-HMAC-SHA1 Credential=([^,/]+)(?:\/[^,]*)?, ?SignedHeaders=x-mq-date-time, ?Signature=([0-9a-fA-F]{40})$/;
/** The Python and Go clients also sign when their credentials are empty. */
const WITHOUT_KEY = /^MQv2-HMAC-SHA1 Credential=[,/]/;
/** The Rust client writes RFC 3339, and the others the basic format of ISO 8601. */
const DATE_TIME = /^(\d{4})-?(\d\d)-?(\d\d)T(\d\d):?(\d\d):?(\d\d)(?:\.\d{1,9})?(Z|[+-]\d\d:\d\d)$/;

/** Returns a function that parses the signature of a call; undefined if the call names no access key. */
export function secretOf({ headers }: Pick<ActiveCall, "headers">): (() => SignedCredentials) | undefined {
  const authorization = headers.get("authorization")[0]?.toString();
  if (authorization === undefined || WITHOUT_KEY.test(authorization)) return undefined;
  return () => {
    const [, id, signature] = AUTHORIZATION.exec(authorization) ?? [];
    if (id === undefined || signature === undefined) {
      throw malformed(
        "authorization",
        '"MQv2-HMAC-SHA1 Credential=ACCESS_KEY, SignedHeaders=x-mq-date-time, Signature=" and 40 hexadecimal digits',
      );
    }
    const dateTime = headers.get("x-mq-date-time")[0]?.toString() ?? "";
    const isSignedWith = (secret: string): boolean =>
      timingSafeEqual(createHmac("sha1", secret).update(dateTime).digest(), Buffer.from(signature, "hex"));
    return { kind: "token", id, signedMs: parseDateTime(dateTime), isSignedWith };
  };
}

function parseDateTime(text: string): number {
  const ms = DATE_TIME.test(text) ? Date.parse(text.replace(DATE_TIME, "$1-$2-$3T$4:$5:$6$7")) : Number.NaN;
  if (Number.isNaN(ms)) throw malformed("x-mq-date-time", "the present time in the form 20270131T235900Z");
  return ms;
}

/** The message leaves out the value, because it reaches the audit log and may hold a secret. */
const malformed = (header: string, form: string): QuireError =>
  new QuireError("CREDENTIALS_REFUSED", `the header ${header} is malformed; send ${form}`);
