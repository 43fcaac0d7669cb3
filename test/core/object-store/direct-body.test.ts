import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { DirectBody } from "../../../src/core/object-store/direct-body.ts";
import { sendHttp } from "../../../src/core/object-store/send-http.ts";
import { until } from "../../support/until.ts";
import { localService } from "./local-service.ts";

/** Delivers an answer in reads of this size, like a socket. Returns the bytes for the parser, and the body. */
function deliver(answer: string, readBytes: number): [string, string | undefined] {
  const body = new DirectBody(Buffer.alloc(6));
  for (let at = 0; at < answer.length;) {
    const room = body.room ?? Buffer.alloc(readBytes);
    const bytes = room.write(answer.slice(at, at + readBytes));
    at += bytes;
    const passed = body.take(room.subarray(0, bytes));
    if (passed !== undefined) return [passed + answer.slice(at), body.content?.toString()];
  }
  return ["", body.content?.toString()];
}

const get = (url: string, into?: Buffer, signal = new AbortController().signal) =>
  sendHttp({ method: "GET", url, headers: {}, into, silenceMs: 600_000, signal });

test("the parser gets the head of a plain answer only after its body, and other answers unchanged", () => {
  const plain = "HTTP/1.1 206 Partial Content\r\nX-Content-Length: 1\r\nContent-Length: 4\r\nETag: a\r\n\r\nbody";
  const others = [
    "HTTP/1.1 404 Not Found\r\nContent-Length: 4\r\n\r\nbody",
    "HTTP/1.1 200 OK\r\nContent-Length: 7\r\n\r\ntoo big",
    "HTTP/1.1 200 OK\r\nContent-Length: 4x\r\n\r\nbody",
    "HTTP/1.1 200 OK\r\n\r\n\r\nContent-Length: 2\r\n",
    "HTTP/1.1 200 OK\r\nContent-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
    `HTTP/1.1 100 Continue\r\n\r\n${plain}`,
  ];
  for (let readBytes = 1; readBytes <= plain.length; readBytes++) {
    assert.deepEqual(deliver(plain, readBytes), [
      plain.replace("Content-Length: 4", "content-length: 0").slice(0, -4),
      "body",
    ]);
    assert.deepEqual(deliver(plain.slice(0, -1), readBytes), ["", undefined]);
    for (const other of others) assert.deepEqual(deliver(other, readBytes), [other, undefined]);
  }
  for (const other of [`${plain}more`, "x".repeat(20_000)]) assert.deepEqual(deliver(other, 999), [other, undefined]);
});

test("answers with and without memory of the caller share their connections, and keep their bytes", async () => {
  const contents = [randomBytes(1_000_000), randomBytes(700_000), Buffer.alloc(0)];
  using service = await localService((response, { url = "" }) => {
    const content = contents[Number(url.at(-1))] as Buffer;
    response.writeHead(200, url.includes("chunked") ? {} : { "content-length": content.length }).end(content);
  });
  const answers: Buffer[][] = [];
  for (const [kind, bytes, isDirect] of [
    ["plain", undefined, false],
    ["plain", 1_000_000, true],
    ["chunked", 1_000_000, false],
    ["plain", 1_000_001, true],
    ["plain", 9, false],
  ] as const) {
    const all = await Promise.all(
      contents.map((_, at) => get(`${service.url}/${kind}${at}`, bytes && Buffer.alloc(bytes))),
    );
    assert.equal(all[0]?.headers["content-length"] === "0", isDirect);
    answers.push(all.map(({ body }) => body));
  }
  for (const bodies of answers) assert.deepEqual(bodies, contents);
  assert.ok(new Set(service.requests.map(({ socket }) => socket)).size <= contents.length);
});

test("a cut body is an error, and an ended request writes no more to the memory of its caller", async () => {
  let goOn = (): unknown => undefined;
  using service = await localService((response, { url }) => {
    response.writeHead(200, { "content-length": 6 }).write("012", () => url === "/cut" && response.destroy());
    goOn = () => response.end("345");
  });
  await assert.rejects(get(`${service.url}/cut`, Buffer.alloc(6)), { message: /cut after 3 bytes/ });
  const [into, stop] = [Buffer.from("......"), new AbortController()];
  const reading = get(service.url, into, stop.signal);
  await until(() => String(into) === "012...", "half of the body has arrived");
  stop.abort();
  goOn();
  await assert.rejects(reading);
  await until(() => service.requests[1]?.socket.destroyed === true, "the connection is closed");
  assert.equal(String(into), "012...");
});
