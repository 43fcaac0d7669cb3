import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32 } from "node:zlib";
import { MIB } from "../../../src/base/limits.ts";
import { StoreFull } from "../../../src/base/store-failures.ts";
import { S3Store } from "../../../src/core/object-store/s3-store.ts";
import type { HttpRequest } from "../../../src/core/object-store/send-http.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { bucketAt, PATIENT_USE } from "./local-service.ts";

const CONTENT = Buffer.alloc(MIB, "content");
const CRC = Buffer.from(crc32(CONTENT).toString(16).padStart(8, "0"), "hex").toString("base64");

type Reaction = "confirms" | "miscounts" | "ignores" | "refuses" | "closes" | "throttles" | "is full";

/** Returns a function that uploads once, and returns the signed checksums of its requests, and its pauses. */
function uploader(url = "https://s3.invalid") {
  let reaction: Reaction;
  const sent: string[] = [];
  const send = async ({ headers }: HttpRequest) => {
    sent.push(headers["authorization"]?.match(/md5|crc32/g)?.join("+") ?? "");
    const answer = { status: 200, headers: {}, body: Buffer.alloc(0) };
    const crc = headers["x-amz-checksum-crc32"];
    if (crc === undefined || reaction === "ignores") return answer;
    if (reaction === "closes") throw new Error("write EPIPE");
    if (reaction === "throttles") return { ...answer, status: 503, headers: { "retry-after": "1" } };
    if (reaction === "refuses" || reaction === "is full")
      return { ...answer, status: reaction === "refuses" ? 400 : 507 };
    return { ...answer, headers: { "x-amz-checksum-crc32": reaction === "confirms" ? CRC : "AAAAAA==" } };
  };
  const use = { ...PATIENT_USE, retryDelayMsMax: 1_000 };
  const clock = new FakeClock();
  const after = (ms: number, run: () => void) => {
    // The longer timers are time limits.
    if (ms <= 2 * use.retryDelayMsMax) {
      sent.push(`${ms} ms`);
      setImmediate(() => clock.advance(ms));
    }
    return clock.after(ms, run);
  };
  const store = new S3Store({ ...bucketAt(url), use }, { send, clock: { after } });
  return async (toCrc: Reaction, content = CONTENT): Promise<string[]> => {
    reaction = toCrc;
    await store.put("a", content);
    return sent.splice(0);
  };
}

test("large uploads lose their digest once the service has confirmed a CRC, but never without TLS", async () => {
  const put = uploader();
  assert.deepEqual([await put("confirms"), await put("confirms")], [["md5+crc32"], ["crc32"]]);
  assert.deepEqual(await put("confirms", CONTENT.subarray(1)), ["md5"]);
  assert.deepEqual(await uploader("http://s3.invalid")("confirms"), ["md5"]);
});

test("an upload whose CRC is not confirmed counts only with a digest, and the next one has no CRC", async () => {
  for (const [reaction, first] of [
    ["ignores", ["md5+crc32"]],
    ["miscounts", ["md5+crc32"]],
    ["refuses", ["md5+crc32", "md5"]],
  ] as const) {
    const [fresh, changed] = [uploader(), uploader()];
    assert.deepEqual([await fresh(reaction), await fresh(reaction)], [first, ["md5"]]);
    await changed("confirms");
    assert.deepEqual([await changed(reaction), await changed(reaction)], [["crc32", "md5"], ["md5"]]);
  }
  await assert.rejects(uploader()("is full"), StoreFull);
});

test("after a failure that may pass, the upload with a digest waits like any retry", async () => {
  assert.deepEqual(await uploader()("closes"), ["md5+crc32", "1 ms", "md5"]);
  const put = uploader();
  await put("confirms");
  assert.deepEqual([await put("throttles"), await put("throttles")], [["crc32", "1001 ms", "md5"], ["md5"]]);
});

test("the CRC is offered again a hundred uploads after a failure", async () => {
  const put = uploader();
  await put("closes");
  for (let n = 0; n < 100; n++) assert.deepEqual(await put("confirms"), ["md5"]);
  assert.deepEqual([await put("confirms"), await put("confirms")], [["md5+crc32"], ["crc32"]]);
});
