import assert from "node:assert/strict";
import { test } from "node:test";
import { ask, type Question, serveConsole } from "./harness.ts";

/** The status with which a console without a cluster answers a request that its rules allow. */
const ALLOWED = 503;
const JSON_TYPE = { "content-type": "application/json" };

test("only the page of the same host can change something", async (context) => {
  const { address } = await serveConsole(context, { hosts: ["Console.example"] });
  const post = async (headers: Readonly<Record<string, string>>, body = "{}"): Promise<number> =>
    (
      await ask(address, "/api/topics/t/delete", {
        method: "POST",
        headers: { "content-length": String(body.length), ...headers },
        body,
      })
    ).status;
  const own = { host: "console.example:9601", origin: "http://console.example:9601", ...JSON_TYPE };
  assert.equal(await post(own), ALLOWED);
  assert.equal(await post({ ...own, "sec-fetch-site": "same-origin" }), ALLOWED);
  assert.equal(
    await post({ ...own, host: "console.example", origin: "https://console.example" }),
    ALLOWED,
    "behind a proxy with HTTPS",
  );
  assert.equal(await post({ ...own, host: "[::1]:9601", origin: "http://[::1]:9601" }), ALLOWED);
  const refused: Readonly<Record<string, Readonly<Record<string, string>>>> = {
    "another site": { ...own, origin: "http://evil.example" },
    "another port": { ...own, origin: "http://console.example:8080" },
    "a page without an origin": { ...own, origin: "null" },
    "a program or an old browser that names no origin": { host: own.host, ...JSON_TYPE },
    "another site with a forged origin": { ...own, "sec-fetch-site": "cross-site" },
    "a form": { ...own, "content-type": "application/x-www-form-urlencoded" },
    "a form that sends text": { ...own, "content-type": "text/plain" },
    "a host name that another site has pointed at this broker": {
      host: "evil.example:9601",
      origin: "http://evil.example:9601",
      ...JSON_TYPE,
    },
  };
  for (const [name, headers] of Object.entries(refused)) assert.equal(await post(headers), 403, name);
  for (const method of ["PUT", "DELETE", "OPTIONS"])
    assert.equal((await ask(address, "/api/topics", { method })).status, 403, method);
});

test("other sites cannot read anything, and each refusal names the remedy", async (context) => {
  const broker = {
    state: async () => ({ notReady: undefined, address: "" }),
    notCaughtUp: async () => undefined,
    metrics: async () => [],
  };
  const { address } = await serveConsole(context, { broker });
  const get = async (path: string, headers: Question["headers"] = {}): Promise<{ status: number; text: string }> => {
    const { status, body } = await ask(address, path, { headers });
    return { status, text: body.toString() };
  };
  const rebound = { host: "evil.example", "accept-language": "en" };
  for (const path of ["/", "/api/cluster", "/metrics"]) {
    const { status, text } = await get(path, rebound);
    assert.equal(status, 403, path);
    assert.match(
      text,
      /^\{"reason":"HTTP","message":"\\"evil\.example\\" is not known .+ add it to the setting http\.hosts"\}$/,
    );
  }
  assert.equal((await get("/api/cluster", { "sec-fetch-site": "cross-site" })).status, 403);
  assert.equal((await get("/api/cluster", { "sec-fetch-site": "same-origin" })).status, ALLOWED);
  for (const path of ["/metrics", "/livez", "/readyz"])
    assert.equal((await get(path, { host: "broker-1.monitored" })).status, 200, path);
});

test("a read-only console refuses every change", async (context) => {
  const { address } = await serveConsole(context, { readOnly: true });
  const headers = { origin: `http://${address}`, ...JSON_TYPE };
  for (const path of [
    "/api/topics",
    "/api/topics/t/records",
    "/api/groups/g/reset",
    "/api/playground/brokers/1",
    "/api/playground/acknowledgements",
  ]) {
    const { status, body } = await ask(address, path, { method: "POST", headers, body: "{}" });
    assert.deepEqual([status, JSON.parse(body.toString()).message], [403, "this console is read-only (http.readOnly)"]);
  }
  assert.equal((await ask(address, "/api/cluster")).status, ALLOWED);
});
