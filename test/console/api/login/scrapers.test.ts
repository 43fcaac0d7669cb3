import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../../src/client/index.ts";
import { until } from "../../../client/harness.ts";
import { serveLogins } from "./harness.ts";

const BEARER = { authorization: "Bearer quire_token" };
const BASIC = { authorization: `Basic ${btoa("bob:secret of bob")}` };

test("a scraper needs valid credentials and the right to describe the cluster, also later", async (context) => {
  const { cluster, clock, send } = await serveLogins(context);
  const statusOf = async (headers: Record<string, string>): Promise<number> => (await send("/metrics", headers)).status;
  assert.equal((await send("/metrics")).headers["www-authenticate"], 'Bearer realm="quire"');
  for (const authorization of ["Basic", `Basic ${btoa("bob")}`, "Digest a", "Bearer quire_wrong"])
    assert.equal(await statusOf({ authorization }), 401);
  assert.deepEqual(
    [await statusOf(BEARER), await statusOf(BASIC), await statusOf(BEARER), cluster.openClients],
    [200, 200, 200, 2],
  );
  cluster.secrets.delete("quire_token");
  cluster.rules = [];
  clock.advance(1_000);
  assert.deepEqual([await statusOf(BEARER), await statusOf(BASIC)], [401, 403]);
  assert.deepEqual([await statusOf(BEARER), await statusOf(BASIC), cluster.openClients], [401, 403, 0]);
});

test("while the cluster fails or hangs, only a known scraper is admitted, and only for a day", async (context) => {
  const { cluster, clock, send } = await serveLogins(context);
  await send("/metrics", BEARER);
  cluster.beforeAnswer = () => Promise.reject(new QuireError("BROKER_UNREACHABLE", "no broker answers"));
  clock.advance(5_000);
  assert.deepEqual([(await send("/metrics", BEARER)).status, (await send("/metrics", BASIC)).status], [200, 503]);
  const fail = cluster.beforeAnswer;
  cluster.beforeAnswer = () => new Promise(() => {});
  cluster.calls = 0;
  const answer = send("/metrics", BEARER);
  await until(() => cluster.calls === 1);
  clock.advance(250);
  assert.equal((await answer).status, 200);
  cluster.beforeAnswer = fail;
  clock.advance(24 * 3_600_000);
  assert.equal((await send("/metrics", BEARER)).status, 503);
});

test("failures of an address lock out neither its known scraper nor its browser", async (context) => {
  const { send } = await serveLogins(context);
  await send("/metrics", BEARER);
  const statuses: number[] = [];
  for (let count = 0; count < 6; count++)
    statuses.push((await send("/metrics", { authorization: "Bearer quire_wrong" })).status);
  assert.deepEqual(statuses, [401, 401, 401, 401, 401, 429]);
  assert.deepEqual(
    [(await send("/metrics", BEARER)).status, (await send("/api/login", {}, { token: "quire_token" })).status],
    [200, 200],
  );
});

test("credentials for metrics are refused over plain HTTP", async (context) => {
  const { cluster, send } = await serveLogins(context, { allowPlaintext: false });
  assert.deepEqual([(await send("/metrics", BEARER)).status, cluster.connects], [403, []]);
});
