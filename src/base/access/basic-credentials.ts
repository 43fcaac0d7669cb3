/**
 * The text `user:password` of HTTP's scheme Basic (RFC 7617). Its first colon ends the name, so a colon in a name is
 * written as `%3A`. No stored name contains `%`.
 */

export const joinBasic = ({ user, password }: BasicCredentials): string => `${user.replaceAll(":", "%3A")}:${password}`;

/** Returns undefined for a text without a colon. */
export function splitBasic(text: string): BasicCredentials | undefined {
  const colon = text.indexOf(":");
  return colon < 0 ? undefined : { user: text.slice(0, colon).replace(/%3A/gi, ":"), password: text.slice(colon + 1) };
}

interface BasicCredentials {
  readonly user: string;
  readonly password: string;
}
