import { readFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { hostOf } from "../../base/address.js";
import { QuireError } from "../../base/errors.js";
import type { Config } from "../../server/config/settings.js";

/** Longer than the time after which the probes themselves report a broker that hangs. */
const TIMEOUT_MS = 8_000;
const LOOPBACK_OF: Readonly<Record<string, string>> = { "0.0.0.0": "127.0.0.1", "[::]": "[::1]" };

/**
 * Resolves if the broker with these settings, on this machine, passes the probe at `path`.
 *
 * @throws QuireError NOT_READY with the broker's reason, BROKER_UNREACHABLE, or INVALID_SETTING if the broker serves no
 *   probes
 */
export async function askProbe({ http: { listen }, tls }: Pick<Config, "http" | "tls">, path: string): Promise<void> {
  if (listen === "off")
    throw new QuireError("INVALID_SETTING", "http.listen is off, so the broker serves no probes; set it to an address");
  const host = hostOf(listen);
  const hasTls = tls.certFile !== "";
  const url = `${hasTls ? "https" : "http"}://${LOOPBACK_OF[host] ?? host}${listen.slice(host.length)}${path}`;
  const { status, body } = await get(url, hasTls ? tls.caFile : undefined).catch((cause: Error) => {
    throw new QuireError(
      "BROKER_UNREACHABLE",
      `no answer from ${url}: ${cause.message}; check that the broker runs, and give this command its settings`,
      {
        cause,
      },
    );
  });
  if (status !== 200)
    throw new QuireError(
      "NOT_READY",
      status === 503 ? body.trim() : `${url} answers with status ${status}; check http.listen`,
    );
}

async function get(
  url: string,
  caFile: string | undefined,
): Promise<{ readonly status: number | undefined; readonly body: string }> {
  const { get: send } = caFile === undefined ? await import("node:http") : await import("node:https");
  // The authority is checked, but not the name: a broker's certificate does not name the loopback address.
  const trust = caFile !== undefined && { ca: await readFile(caFile), checkServerIdentity: () => undefined };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const request = send(url, { ...trust, agent: false, timeout: TIMEOUT_MS }, resolve).on("error", reject);
    request.on("timeout", () => request.destroy(new Error(`${TIMEOUT_MS / 1_000} s have passed`)));
  });
  return { status: response.statusCode, body: await text(response) };
}
