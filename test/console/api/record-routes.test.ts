import assert from "node:assert/strict";
import { test } from "node:test";
import { bytes } from "../../../src/client/index.ts";
import type { WholeRecord } from "../../../src/console/api/messages.ts";
import { connected } from "../../client/harness.ts";
import { serveApi } from "./harness.ts";

const base64 = (data: Uint8Array | ArrayBuffer): object => ({
  encoding: "base64",
  data: Buffer.from(new Uint8Array(data)).toString("base64"),
});

test("a record is sent again byte for byte", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t", 4);
  const api = await serveApi(context, quire);
  const [key, value, header] = [
    Buffer.from([0, 255, 10]),
    Buffer.from(Array.from({ length: 256 }, (_, byte) => byte)),
    Buffer.from([195, 40]),
  ];
  const body = { key: base64(key), value: base64(value), headers: [{ name: "h", value: base64(header) }] };
  const sent = (await api.post("/topics/t/records", body)).json as { partition: number; offset: number };
  const path = `/topics/t/records/${sent.partition}/${sent.offset}`;
  const [download, downloadedKey] = [await fetch(`${api.url}${path}/value`), await fetch(`${api.url}${path}/key`)];
  assert.equal(download.headers.get("content-disposition"), `attachment; filename="t-${sent.partition}-0.bin"`);
  assert.equal(download.headers.get("content-type"), "application/octet-stream");
  const again = {
    ...body,
    key: base64(await downloadedKey.arrayBuffer()),
    value: base64(await download.arrayBuffer()),
  };
  assert.deepEqual((await api.post("/topics/t/records", again)).json, { partition: sent.partition, offset: 1 });
  const found: Buffer[] = [];
  for await (const record of quire.topic("t", { serializer: bytes }).read({ to: "latest" })) {
    assert.deepEqual(record.headers, [{ key: "h", value: header }]);
    found.push(Buffer.concat([record.keyBytes ?? Buffer.alloc(0), record.valueBytes ?? Buffer.alloc(0)]));
  }
  const whole = Buffer.concat([key, value]);
  assert.deepEqual(found, [whole, whole]);
});

test("a record has a complete value, and one without a value has none", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t", 1);
  const api = await serveApi(context, quire);
  const json = `{ "id": 9007199254740993, "text": "${"ä".repeat(5_000)}" }`;
  await api.post("/topics/t/records", { value: { encoding: "text", data: json }, partition: 0 });
  await api.post("/topics/t/records", { key: { encoding: "text", data: "deleted" } });
  const [first, second] = [
    (await api.get("/topics/t/records/0/0")).json as WholeRecord,
    (await api.get("/topics/t/records/0/1")).json as WholeRecord,
  ];
  assert.deepEqual(first.value, { kind: "json", preview: json, bytes: Buffer.byteLength(json) });
  assert.deepEqual([second.key.preview, second.value], ["deleted", { kind: "none", preview: "", bytes: 0 }]);
  assert.equal((await fetch(`${api.url}/topics/t/records/0/1/value`)).status, 404);
  assert.deepEqual(await api.get("/topics/t/records/0/2"), {
    status: 404,
    json: {
      reason: "OFFSET_OUT_OF_RANGE",
      message: "t/0 has no record at offset 2; its next record will have offset 2",
    },
  });
  assert.equal((await api.get("/topics/t/records/1/0")).status, 404);
  assert.equal((await api.get("/topics/none/records/0/0")).status, 404);
});

test("data that would be written with changes is refused", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t", 1);
  const api = await serveApi(context, quire);
  const message = async (body: unknown): Promise<unknown> =>
    ((await api.post("/topics/t/records", body)).json as { message: string }).message;
  assert.equal(
    await message({ value: { encoding: "base64", data: "a b" } }),
    'value.data is "a b"; use base64 with padding',
  );
  assert.equal(
    await message({ value: { encoding: "text", data: "\ud800" } }),
    'value.data is "\\ud800"; half of a surrogate pair is no text',
  );
  assert.equal(await message({ value: { encoding: "text" } }), "value.data is missing; every request needs it");
  assert.equal(await message({ value: "text" }), 'value is "text"; use an object');
  assert.equal(await message({ headers: [{ name: "h" }] }), "headers[0].value is missing; every request needs it");
  assert.equal(await message({ partition: "0" }), 'partition is "0"; use a whole number of 0 or more');
  assert.equal(await message([]), "the body is []; send a JSON object");
  assert.equal(cluster.partition("t", 0).nextOffset, 0);
});

test("a header without a value is sent as null", async (context) => {
  const { cluster, quire } = await connected(context);
  cluster.createTopic("t", 1);
  const api = await serveApi(context, quire);
  await api.post("/topics/t/records", {
    headers: [
      { name: "null", value: null },
      { name: "empty", value: { encoding: "text", data: "" } },
    ],
  });
  const { headers } = (await api.get("/topics/t/records/0/0")).json as WholeRecord;
  assert.deepEqual(
    headers.map(({ value }) => value.kind),
    ["none", "text"],
  );
});
