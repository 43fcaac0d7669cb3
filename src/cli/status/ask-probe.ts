import { readFile } from "node:fs/promises";
import { QuireError } from "../../base/errors.ts";
import { askLocal, localUrl } from "../../console/server/ask-local.ts";
import type { Config } from "../../server/config/settings.ts";

/** Longer than the time after which the probes themselves report a broker that hangs. */
const TIMEOUT_MS = 8_000;

/**
 * Resolves if the broker with these settings, on this machine, passes the probe at `path`.
 *
 * @throws QuireError NOT_READY with the broker's reason, BROKER_UNREACHABLE, or INVALID_SETTING if the broker serves no
 *   probes
 */
export async function askProbe({ http: { listen }, tls }: Pick<Config, "http" | "tls">, path: string): Promise<void> {
  if (listen === "off")
    throw new QuireError("INVALID_SETTING", "http.listen is off, so the broker serves no probes; set it to an address");
  const hasTls = tls.certFile !== "";
  const url = localUrl(listen, { hasTls, path });
  const ask = async () => askLocal({ url, ca: hasTls ? await readFile(tls.caFile) : undefined, timeoutMs: TIMEOUT_MS });
  const { status, body } = await ask().catch((cause: Error) => {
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
