/** Requests to the HTTP port of a broker on this machine. */
import type { IncomingMessage, OutgoingHttpHeaders } from "node:http";
import { text } from "node:stream/consumers";
import { hostOf } from "../../base/address.ts";
import { systemClock } from "../../base/system-ports.ts";

const LOOPBACK_OF: Readonly<Record<string, string>> = { "0.0.0.0": "127.0.0.1", "[::]": "[::1]" };

export interface LocalRequest {
  readonly url: string;
  /** The authorities of the brokers, as PEM. Only for HTTPS. */
  readonly ca: string | Buffer | undefined;
  readonly headers?: OutgoingHttpHeaders;
  readonly timeoutMs: number;
}

/** @param listen the setting `http.listen` */
export function localUrl(
  listen: string,
  { hasTls, path }: { readonly hasTls: boolean; readonly path: string },
): string {
  const host = hostOf(listen);
  return `${hasTls ? "https" : "http"}://${LOOPBACK_OF[host] ?? host}${listen.slice(host.length)}${path}`;
}

/** Rejects if there is no complete answer in time. */
export async function askLocal({
  url,
  ca,
  headers = {},
  timeoutMs,
}: LocalRequest): Promise<{ readonly status: number | undefined; readonly body: string }> {
  const { get } = ca === undefined ? await import("node:http") : await import("node:https");
  // The authority is checked, but not the name: a broker's certificate does not name the loopback address.
  const trust = ca !== undefined && { ca, checkServerIdentity: () => undefined };
  const request = get(url, { ...trust, headers, agent: false });
  const timer = systemClock.after(timeoutMs, () => request.destroy(new Error(`${timeoutMs / 1_000} s have passed`)));
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request.once("response", resolve).on("error", reject);
    });
    return { status: response.statusCode, body: await text(response) };
  } finally {
    timer.cancel();
  }
}
