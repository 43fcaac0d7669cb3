import type { IncomingMessage } from "node:http";
import { TLSSocket } from "node:tls";
import type { ConsoleSecurity } from "../../console-security.ts";

/**
 * Returns the IP address from which a request comes. Headers such as `X-Forwarded-For` do not count, because any sender
 * can set them.
 */
export const addressOf = ({ socket }: IncomingMessage): string =>
  (socket.remoteAddress ?? "").replace(/^::ffff:(?=\d+\.)|%.*$/g, "");

export const isEncrypted = ({ socket }: IncomingMessage): boolean => socket instanceof TLSSocket;

export const maySendSecrets = (request: IncomingMessage, { allowPlaintext }: ConsoleSecurity): boolean =>
  allowPlaintext || isEncrypted(request);

export const NEEDS_HTTPS =
  "this broker accepts passwords and tokens only over HTTPS; " +
  "use an https:// address (tls.certFile), or set auth.allowPlaintext";
