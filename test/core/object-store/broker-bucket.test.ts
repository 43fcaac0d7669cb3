import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { StoreFull } from "../../../src/base/store-failures.ts";
import { locateBucket } from "../../../src/core/object-store/locate-bucket.ts";
import { S3Store } from "../../../src/core/object-store/s3-store.ts";
import type { HttpRequest } from "../../../src/core/object-store/send-http.ts";
import { BROKER_USE, NoAnswer } from "../../../src/core/object-store/store-use.ts";
import { digestHeader } from "../../../src/core/object-store/upload-checksums.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { until } from "../../support/until.ts";
import { bucketAt, localService, PATIENT_USE, type Respond } from "./local-service.ts";

const RANGE = { from: 2, to: 6 };
const answer =
  (status: number, body = "", headers = {}): Respond =>
  (response) =>
    response.writeHead(status, headers).end(body);
const partial = (range: string, body: string) => answer(206, body, { "content-range": `bytes ${range}` });

test("a ranged read is short only where the object ends, whether or not the service knows ranges", async () => {
  for (const [respond, content, ignoresRanges] of [
    [partial("2-5/9", "2345"), "2345", false],
    [partial("2-3/4", "23"), "23", false],
    [answer(200, "012345678"), "2345", true],
    [answer(416, "<Error><Code>InvalidRange</Code></Error>"), "", false],
    [answer(404, "<Error><Code>NoSuchKey</Code></Error>"), undefined, false],
  ] as const) {
    using service = await localService(respond);
    const store = service.store();
    assert.deepEqual(
      [(await store.get("a", RANGE))?.toString(), store.ignoresRanges, service.requests[0]?.headers.range],
      [content, ignoresRanges, "bytes=2-5"],
    );
  }
});

test("a faulty answer makes the store unavailable, and never an object short or missing", async () => {
  const cut: Respond = (response) =>
    response.writeHead(200, { "content-length": 9 }).write("012", () => response.destroy());
  for (const [respond, message, attempts] of [
    [cut, /cut after 3 bytes; .*tiering.endpoint/, 3],
    [partial("2-3/9", "23"), /not the bytes from 2 to 6/, 3],
    [partial("0-3/9", "0123"), /not the bytes from 2 to 6/, 3],
    [answer(404, "no route"), /check tiering.endpoint, tiering.addressing .*tiering.region/, 1],
    [answer(404, "<Error><Code>NoSuchBucket</Code></Error>"), /has no bucket b/, 1],
    [answer(403), /policy of the bucket/, 1],
  ] as const) {
    using service = await localService(respond);
    await assert.rejects(service.store().get("a", RANGE), { reason: "STORE_UNAVAILABLE", message });
    assert.equal(service.requests.length, attempts);
  }
});

test("a stop closes the connection of a request, and silence ends an attempt", async () => {
  using service = await localService(() => {});
  const stop = new AbortController();
  const upload = service.store({ stopped: stop.signal }).put("a", Buffer.alloc(9));
  await until(() => service.requests.length === 1, "the request has arrived");
  stop.abort();
  await assert.rejects(upload, { reason: "STORE_UNAVAILABLE", message: /the broker is stopping/ });
  await until(() => service.requests[0]?.socket.destroyed === true, "the connection is closed");
  const use = { ...PATIENT_USE, limitsOf: () => ({ ...PATIENT_USE.limitsOf("read", 0), silenceMs: 5 }) };
  await assert.rejects(service.store({ use }).get("a"), { message: /no answer within 0 s/ });
});

test("a read ends after 10 seconds, even if the search for keys hangs", async () => {
  const clock = new FakeClock();
  const credentials = { keys: () => new Promise<never>(() => {}), renew: () => false };
  const read = new S3Store(
    { ...bucketAt("http://s3.invalid"), credentials, use: BROKER_USE },
    { clock, send: () => assert.fail() },
  ).get("a", RANGE);
  clock.advance(10_001);
  await assert.rejects(read, { reason: "STORE_UNAVAILABLE", message: /no answer within 10 s/ });
});

test("the event loop runs while an upload is hashed", async () => {
  const content = Buffer.alloc(1_000_000, "content");
  let hasRun = false;
  setImmediate(() => {
    hasRun = true;
  });
  assert.deepEqual(
    [await digestHeader(content), hasRun],
    [{ "content-md5": createHash("md5").update(content).digest("base64") }, true],
  );
});

test("the region comes from the setting, the variable or the endpoint, and errors name the broker's settings", () => {
  const settings = { store: "s3://b", endpoint: "https://s3.eu-west-1.amazonaws.com" };
  const regionOf = (region: string, AWS_REGION: string) =>
    locateBucket({ ...settings, region }, { AWS_REGION }, BROKER_USE)?.region;
  assert.deepEqual([regionOf("a", "b"), regionOf("", "b"), regionOf("", "")], ["a", "b", "eu-west-1"]);
  assert.throws(() => locateBucket({ store: "s3://b" }, {}, BROKER_USE), {
    reason: "INVALID_SETTING",
    message: /set tiering.endpoint/,
  });
});

test("a mistyped bucket is not taken for a folder, and its refusal repeats no keys", () => {
  for (const store of ["s3:/history", "S3:history", "s3://id:hush/hush@history"])
    assert.throws(() => locateBucket({ store }, {}, BROKER_USE), {
      reason: "INVALID_SETTING",
      message: /^(?!.*hush).*s3:\/\/BUCKET/,
    });
});

test("a slow store gets more time for ten minutes, and only for the slow kind of request", async () => {
  const [clock, limits] = [new FakeClock(), [] as number[]];
  const send = async ({ silenceMs }: HttpRequest) => {
    limits.push(silenceMs);
    if (silenceMs < 3_500) throw new NoAnswer(silenceMs);
    return { status: 200, headers: {}, body: Buffer.of(1) };
  };
  const store = new S3Store(
    { ...bucketAt("http://s3.invalid"), use: { ...BROKER_USE, attemptsMax: 1 } },
    { clock, send },
  );
  await assert.rejects(store.get("a"));
  for (const verb of ["get", "get", "delete"] as const) await store[verb]("a");
  clock.advance(600_000);
  await assert.rejects(store.get("a"));
  assert.deepEqual(limits, [3_000, 6_000, 6_000, 10_000, 3_000]);
});

test("a full bucket is reported as full, and gets the upload only once", async () => {
  for (const [status, code] of [
    [403, "QuotaExceeded"],
    [400, "XMinioAdminBucketQuotaExceeded"],
    [507, ""],
  ] as const) {
    using service = await localService(answer(status, `<Error><Code>${code}</Code></Error>`));
    await assert.rejects(service.store().put("a", Buffer.of(1)), StoreFull);
    assert.equal(service.requests.length, 1);
  }
});

test("a bucket whose name cannot be a host name stays in the path", () => {
  const endpoint = "https://s3.amazonaws.com";
  for (const name of ["acme_backups", "Acme"])
    assert.equal(locateBucket({ store: `s3://${name}/a`, endpoint }, {}, BROKER_USE)?.url, `${endpoint}/${name}`);
});
