/** AMQP's login mechanisms. Each needs only the client's first response. */

import { QuireError } from "../../../../base/errors.ts";
import { shown } from "../../../../base/shown.ts";
import { readPlain } from "../../../../server/listener/sasl/mechanisms.ts";
import type { SessionLogin } from "../../../../server/listener/session-login.ts";
import { type FieldTable, fieldOf } from "../../model/field-table.ts";
import { readTable } from "../../model/table-codec.ts";
import type { Method } from "../codec/methods.ts";
import { AmqpException } from "../reply-codes.ts";

interface Password {
  readonly user: string;
  readonly password: string;
}

const GUEST = "guest";

/** Offers EXTERNAL only to a client with a certificate, because py-amqp prefers it to a password. */
export const mechanismsOf = (login: SessionLogin): string =>
  login.hasCertificate ? "PLAIN AMQPLAIN EXTERNAL" : "PLAIN AMQPLAIN";

/** Returns the name of the user. @throws AmqpException; QuireError for a temporary problem */
export async function logIn(
  login: SessionLogin,
  { mechanism, response }: Method<"connection.start-ok">,
  clientId: string,
): Promise<string> {
  try {
    return await logInAs(login, passwordOf(mechanism, response), clientId);
  } catch (thrown) {
    throw isRefusal(thrown)
      ? refused(`Login was refused using authentication mechanism ${mechanism}: ${thrown.message}`)
      : thrown;
  }
}

/** Returns the name of the user. @throws QuireError like `SessionLogin.logIn` */
export async function logInAs(login: SessionLogin, given: Password | undefined, clientId: string): Promise<string> {
  // An AMQP client cannot leave out its credentials. The default `guest`/`guest` therefore counts as no credentials
  // wherever a login is optional.
  if (given === undefined || (given.user === GUEST && given.password === GUEST && !login.isStranger))
    await login.logIn(undefined, clientId);
  else await login.logInWithPassword(given, clientId);
  return login.current?.user ?? given?.user ?? GUEST;
}

/** Logs in again with a newer token or password. @throws AmqpException; QuireError for a temporary problem */
export async function updateSecret(login: SessionLogin, secret: Buffer, clientId: string): Promise<void> {
  const before = login.current;
  if (before === undefined) return;
  await login
    .logInWithPassword({ user: before.user, password: secret.toString() }, clientId)
    .catch((thrown: unknown) => {
      throw isRefusal(thrown) ? new AmqpException("NOT_ALLOWED", `New secret was refused: ${thrown.message}`) : thrown;
    });
  // Running consumers have the permissions of the login with which they began.
  if (rolesOf(before) !== rolesOf(login.current))
    throw new AmqpException("CONNECTION_FORCED", "the new secret has other roles; connect again");
}

const rolesOf = (login: SessionLogin["current"]): string =>
  JSON.stringify([login?.roles?.toSorted() ?? [], login?.hasUnknownRoles]);

const isRefusal = (thrown: unknown): thrown is QuireError =>
  thrown instanceof QuireError && thrown.status === "UNAUTHENTICATED";

const refused = (message: string): AmqpException => new AmqpException("ACCESS_REFUSED", message);

function passwordOf(mechanism: string, response: Buffer): Password | undefined {
  switch (mechanism) {
    case "PLAIN":
      return readPlain(response.toString());
    case "AMQPLAIN":
      return amqplain(response);
    case "EXTERNAL":
      return undefined;
    default:
      throw new AmqpException(
        "COMMAND_INVALID",
        `unknown authentication mechanism ${shown(mechanism)}; use PLAIN, AMQPLAIN or EXTERNAL`,
      );
  }
}

/** The response is a table without its length. */
function amqplain(response: Buffer): Password {
  const textOf = (table: FieldTable, name: string): string => {
    const field = fieldOf(table, name);
    if (field?.type !== "S") throw refused(`the response of AMQPLAIN lacks ${name}`);
    return field.value.toString();
  };
  try {
    const table = readTable(response);
    return { user: textOf(table, "LOGIN"), password: textOf(table, "PASSWORD") };
  } catch (thrown) {
    throw thrown instanceof QuireError ? refused(`the response of AMQPLAIN is malformed: ${thrown.message}`) : thrown;
  }
}
