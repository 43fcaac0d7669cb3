import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";
import { startServerConsole } from "../../../src/cli/local/server-console.ts";
import { resolve } from "../../../src/node/settings.ts";
import { recordingLogger } from "../../support/recording-logger.ts";

test("a broker whose default port for HTTP is in use runs without HTTP, and one whose chosen port is in use does not start", async (context) => {
  const other = createServer().listen(0, "127.0.0.1");
  context.after(() => other.close());
  await once(other, "listening");
  const listen = `127.0.0.1:${(other.address() as AddressInfo).port}`;
  const chosen = resolve({ flags: { "http-listen": listen } });
  const warnings: string[] = [];
  const unset = { ...chosen, origins: { ...chosen.origins, "http.listen": "default" } };
  const server = await startServerConsole(unset, recordingLogger(warnings));
  assert.equal(server.address, "");
  assert.deepEqual(warnings, [
    `the console, metrics and probes are not served, because another program uses the port; set http.listen to another address, or to off: {"listen":"${listen}"}`,
  ]);
  await server.stop();
  await assert.rejects(
    startServerConsole(chosen, recordingLogger([])),
    /cannot listen at .* choose another address, or off \(http\.listen\)/,
  );
});

test("a broker runs without HTTP if its default address is not available for another reason", async () => {
  const { config, origins, ...others } = resolve({ flags: {} });
  // No system can listen at this port, like at a port that Windows has reserved.
  const unset = { ...others, origins, config: { ...config, http: { ...config.http, listen: "127.0.0.1:70000" } } };
  const warnings: string[] = [];
  assert.equal((await startServerConsole(unset, recordingLogger(warnings))).address, "");
  assert.match(warnings.join(), /are not served, because the address is not available \(.+\); set http\.listen/);
});
