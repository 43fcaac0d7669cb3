import assert from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import type { Duplex } from "node:stream";
import { test } from "node:test";
import { dial } from "../../../src/wire/channel/grpc-channel.ts";
import { clientChannelOptions } from "../../../src/wire/channel-options.ts";
import { bindServer, GrpcServer } from "../../../src/wire/server/grpc-server.ts";

const bytes = (value: Buffer): Buffer => value;

test("a client that runs out of stream ids gets a new connection, and its open call continues", async (t) => {
  const server = new GrpcServer({});
  t.after(() => server.forceShutdown());
  server.register("/Test/Echo", (call: unknown) => void (call as Duplex).pipe(call as Duplex), bytes, bytes, "bidi");
  const connect = t.mock.method(http2, "connect");
  const channel = dial(`127.0.0.1:${await bindServer(server, "127.0.0.1:0", "listen")}`, clientChannelOptions);
  t.after(() => channel.close());
  const open = () => channel.makeBidiStreamRequest("/Test/Echo", bytes, bytes) as unknown as Duplex;
  const finish = async (call: Duplex): Promise<string> => String(await call.end(Buffer.from("last")).toArray());
  const early = open();
  early.write(Buffer.from("first"));
  await once(early, "readable");

  const session = connect.mock.calls[0]?.result as unknown as { setNextStreamID(id: number): void };
  session.setNextStreamID(2 ** 31 - 9);

  for (let call = 0; call < 10; call++) assert.equal(await finish(open()), "last");
  assert.equal(connect.mock.callCount(), 2);
  assert.equal(await finish(early), "first,last");
});
