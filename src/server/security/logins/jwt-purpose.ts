/**
 * A provider signs JWTs for many purposes with the same keys. Only access tokens and ID tokens for Quire may log in
 * (RFC 8725, sections 3.9 to 3.12).
 */

import type { JWTPayload, JWTVerifyResult } from "jose";
import { isJsonObject } from "../../../base/is-json-object.ts";
import { credentialsRefused } from "./login.ts";

/**
 * The values of the header `typ` that name no purpose, and that of access tokens (RFC 9068). The prefix and the case do
 * not count (RFC 7515, section 4.1.9).
 */
const LOGIN_TYPES = /^(application\/)?(jwt|jws|jose|at\+jwt)$/i;
/** Keycloak states the purpose in the claim `typ`, and some providers state it in `token_use`. */
const OTHER_USES = /^(refresh|offline|logout)/i;
const SHOWN_LENGTH = 40;

/** @throws QuireError CREDENTIALS_REFUSED */
export function checkPurpose({ protectedHeader: { typ = "JWT" }, payload }: JWTVerifyResult, audience: string): void {
  if (!LOGIN_TYPES.test(typ)) throw otherType(typ);
  const use = [payload["typ"], payload["token_use"]].find((each) => typeof each === "string" && OTHER_USES.test(each));
  if (use !== undefined) throw otherType(use);
  // Logout tokens and other security events (RFC 8417) need not state their type.
  if (isJsonObject(payload["events"])) throw credentialsRefused(`the JWT reports events, such as a logout; ${REMEDY}`);
  if (!audiencesOf(payload).includes(audience)) {
    throw credentialsRefused(
      `the claim ${isCognitoAccess(payload) ? "client_id" : "aud"} of the JWT is missing or wrong; ` +
        "it must contain jwt.audience",
    );
  }
}

/**
 * An access token of Amazon Cognito has no `aud`, unless it is bound to a resource. Its `client_id` has the value that
 * `aud` has in the ID token.
 */
const isCognitoAccess = (payload: JWTPayload): boolean =>
  payload.aud === undefined && payload["token_use"] === "access";

const audiencesOf = (payload: JWTPayload): unknown[] =>
  isCognitoAccess(payload) ? [payload["client_id"]] : [payload.aud].flat();

const REMEDY = "log in with an access token or an ID token";

const otherType = (type: unknown): Error =>
  credentialsRefused(`the JWT has the type ${JSON.stringify(type).slice(0, SHOWN_LENGTH)}; ${REMEDY}`);
