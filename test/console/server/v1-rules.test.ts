import assert from "node:assert/strict";
import { test } from "node:test";
import { NO_SECURITY } from "../../../src/console/console-security.ts";
import { ask, serveConsole } from "./harness.ts";

const PATH = "/v1/topics/orders/records";
/** The server of these tests has no cluster. */
const ADMITTED = 503;

test("a program is admitted, and a page only if its origin is the same or allowed", async (context) => {
  const { address } = await serveConsole(context, { v1: { origins: ["https://shop.example"] } });
  const cases: [string, Record<string, string>, number][] = [
    ["POST", { "Content-Type": "text/plain" }, ADMITTED],
    ["POST", { Origin: `http://${address}` }, ADMITTED],
    ["POST", { Origin: "https://shop.example", "Sec-Fetch-Site": "cross-site" }, ADMITTED],
    ["OPTIONS", { Origin: "https://shop.example" }, 204],
    ["OPTIONS", { Origin: "https://other.example" }, 403],
    ["POST", { Origin: "https://shop.example.other.example" }, 403],
    ["POST", { Origin: "null" }, 403],
    ["GET", { "Sec-Fetch-Site": "same-site" }, 403],
    ["GET", { Host: "rebound.example" }, 403],
    ["POST", { Host: "rebound.example", Origin: "http://rebound.example" }, 403],
  ];
  for (const [method, headers, status] of cases) {
    const answer = await ask(address, PATH, { method, headers });
    const allowed = headers["Origin"] === "https://shop.example" ? headers["Origin"] : undefined;
    assert.deepEqual(
      [headers, answer.status, answer.headers["access-control-allow-origin"]],
      [headers, status, allowed],
    );
  }
});

test("the routes are off without their setting, only read on a read-only port, and take any host with logins", async (context) => {
  const v1 = { origins: [] };
  const statusesOf = async (options: object, headers = {}): Promise<number[]> => {
    const { address } = await serveConsole(context, options);
    return await Promise.all(
      ["GET", "POST"].map(async (method) => (await ask(address, PATH, { method, headers })).status),
    );
  };

  assert.deepEqual(await statusesOf({}), [404, 404]);
  assert.deepEqual(await statusesOf({ v1, readOnly: true }), [ADMITTED, 403]);
  const security = { ...NO_SECURITY, authMode: "required" };
  assert.deepEqual(await statusesOf({ v1, security }, { Host: "quire.svc" }), [ADMITTED, ADMITTED]);
});
