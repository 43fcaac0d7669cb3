import assert from "node:assert/strict";
import { copyFileSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { silentLogger } from "../../../src/base/ports.ts";
import { startServerConsole } from "../../../src/cli/local/server-console.ts";
import { resolve } from "../../../src/node/settings.ts";
import type { CertificateFiles } from "../../support/certificates.ts";
import { until } from "../../support/until.ts";
import { connectTls, ours, pemOf, portOf, read } from "../../wire/tls/tls-fixture.ts";

async function serve(context: TestContext, mode: string, { certFile, keyFile }: CertificateFiles) {
  const lines: object[] = [];
  const tls = {
    "tls-mode": mode,
    "tls-cert-file": certFile,
    "tls-key-file": keyFile,
    "tls-ca-file": ours.caFile,
    "tls-client-ca-file": ours.caFile,
  };
  const server = await startServerConsole(resolve({ flags: { "http-listen": "127.0.0.1:0", ...tls } }), {
    ...silentLogger,
    info: (fields) => lines.push(fields),
  });
  context.after(() => server.stop());
  return { address: server.address, lines };
}

function get(url: string, options: https.RequestOptions = {}): Promise<string> {
  return new Promise((resolve, reject) => {
    const request = (url.startsWith("https") ? https : http).get(url, {
      ca: read(ours.caFile),
      agent: false,
      ...options,
    });
    request
      .on("error", reject)
      .on("response", (response) => resolve(text(response).then((body) => `${response.statusCode} ${body}`)));
  });
}

test("with tls.mode require, only HTTPS is served, and a renewal reaches the thread without closing a connection", async (context) => {
  const files = await ours.issue({ broker: 1 });
  const { address, lines } = await serve(context, "require", files);
  assert.deepEqual(lines, [{ http: `https://${address}`, listen: address }]);
  assert.match(await get(`https://${address}/metrics`), /^200 .*quire_build_info/s);
  assert.match(await get(`http://${address}/livez`), /^400 .*ENCRYPTION_REQUIRED.*use https:\/\//);
  const open = await connectTls(context, portOf(address));
  const renewed = await ours.issue({ broker: 1 });
  copyFileSync(renewed.certFile, files.certFile);
  copyFileSync(renewed.keyFile, files.keyFile);
  await until(async () => {
    // A request keeps the first connection from being closed as silent.
    open.resume().write("GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n");
    const socket = await connectTls(context, portOf(address));
    const presented = socket.getPeerX509Certificate()?.toString();
    socket.destroy();
    return presented?.trim() === pemOf(renewed).cert.trim();
  });
  const { bytesRead } = open;
  open.write("GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n");
  await until(() => open.bytesRead > bytesRead);
});

test("with tls.mode allow, one port serves HTTP and HTTPS", async (context) => {
  const { address } = await serve(context, "allow", ours.broker(1));
  for (const scheme of ["http", "https"]) assert.match(await get(`${scheme}://${address}/livez`), /^200 /);
});

test("unusable files end the start before anything listens", async (context) => {
  await assert.rejects(serve(context, "require", ours.broker(2)), {
    reason: "INVALID_SETTING",
    message: /is the certificate of broker 2/,
  });
});
