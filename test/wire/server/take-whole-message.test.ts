import assert from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import { type TestContext, test } from "node:test";
import { gzipSync } from "node:zlib";
import { type ServerDuplexStream, status } from "@grpc/grpc-js";
import { publicServerOptions } from "../../../src/wire/channel-options.js";
import { bindServer, GrpcServer } from "../../../src/wire/server/grpc-server.js";
import { strangerLimits } from "../../../src/wire/server/stranger-limits.js";
import { FakeClock, settle } from "../../support/fake-clock.js";
import { until } from "../../support/until.js";

const PATH = "/quire.v1.FetchService/Subscribe";

function framed(text: string, isCompressed = false): Buffer {
  const body = isCompressed ? gzipSync(text) : Buffer.from(text);
  const prefix = Buffer.from([Number(isCompressed), 0, 0, 0, 0]);
  prefix.writeUInt32BE(body.length, 1);
  return Buffer.concat([prefix, body]);
}

/** Opens a stream whose handler reads. `send` resolves when the server has read the chunk from its socket. */
async function open(context: TestContext) {
  const server = new GrpcServer(publicServerOptions, { strangers: { clock: new FakeClock(), limits: strangerLimits } });
  const decoded: string[] = [];
  const shortened: string[] = [];
  const received: string[] = [];
  const requestDeserialize = (bytes: Buffer): string => {
    const text = bytes.toString();
    assert.notEqual(text, "bad");
    decoded.push(text);
    if (new Error().stack?.includes("takeWholeMessage")) shortened.push(text);
    return text;
  };
  const same = (bytes: Buffer): Buffer => bytes;
  const codecs = { requestDeserialize, requestSerialize: same, responseSerialize: same, responseDeserialize: same };
  const calls: ServerDuplexStream<string, Buffer>[] = [];
  const read = (call: (typeof calls)[number]): void => {
    calls.push(call.on("error", () => {}).on("data", (text: string) => received.push(text)));
  };
  server.addService({ read: { path: PATH, requestStream: true, responseStream: true, ...codecs } }, { read });
  const port = await bindServer(server, "127.0.0.1:0", "listen");
  context.after(() => server.forceShutdown());
  const session = http2.connect(`http://127.0.0.1:${port}`).on("error", () => {});
  context.after(() => session.destroy());
  const stream = session
    .request({ ":method": "POST", ":path": PATH, "content-type": "application/grpc", "grpc-encoding": "gzip" })
    .on("error", () => {});
  await until(() => calls.length === 1);
  await settle();
  const send = async (chunk: Buffer): Promise<void> => {
    await new Promise((resolve) => stream.write(chunk, resolve));
    await new Promise((resolve) => session.ping(resolve));
    await settle();
  };
  return { call: calls[0] ?? assert.fail(), stream, send, decoded, shortened, received };
}

test("only a chunk that is one plain message takes the short way, and all messages keep their order", async (context) => {
  const { send, shortened, received } = await open(context);
  const nested = framed(framed("inner").toString());

  await send(framed("a"));
  await send(framed(""));
  await send(Buffer.concat([framed("b"), framed("c")]));
  await send(nested.subarray(0, 5));
  await send(nested.subarray(5));
  await send(framed("d", true));
  await send(framed("e"));

  await until(() => received.length === 7);
  assert.deepEqual(received, ["a", "", "b", "c", framed("inner").toString(), "d", "e"]);
  assert.deepEqual(
    shortened.filter((text) => text !== "e"),
    ["a", ""],
  );
});

test("a paused handler stops the reading, and gets all messages later", async (context) => {
  const { call, send, decoded, received } = await open(context);
  const texts = Array.from({ length: call.readableHighWaterMark + 5 }, (_, at) => String(at));
  call.pause();

  for (const text of texts) await send(framed(text));

  assert.ok(decoded.length <= call.readableHighWaterMark + 1, `${decoded.length} messages were read`);
  call.resume();
  await until(() => received.length === texts.length);
  assert.deepEqual(received, texts);
});

test("a message whose decoder throws ends the call with the status of grpc-js", async (context) => {
  const { stream, received } = await open(context);
  stream.write(framed("bad"));
  const [headers] = await once(stream, "response");
  assert.deepEqual([Number(headers["grpc-status"]), received], [status.INTERNAL, []]);
});
