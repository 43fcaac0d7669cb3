import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { test } from "node:test";
import { ApiVersionsClient } from "../../../../../src/protocols/kafka/tools/wire-client/generated/api-versions.ts";
import { KafkaConnection } from "../../../../../src/protocols/kafka/tools/wire-client/kafka-connection.ts";
import { ManualClock } from "../../../../core/cluster/manual-clock.ts";

/** The length, the correlation id, no error and no versions. */
const emptyResponse = (correlationId: number): Buffer =>
  Buffer.from([0, 0, 0, 10, 0, 0, 0, correlationId, 0, 0, 0, 0, 0, 0]);

test("requests wait as long as the broker sends, and fail when it is silent", async (context) => {
  const server = createServer().listen(0, "127.0.0.1");
  context.after(() => server.close());
  await once(server, "listening");
  const clock = new ManualClock();
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const [[socket], connection] = await Promise.all([
    once(server, "connection"),
    KafkaConnection.open(address, { clock, responseMs: 1_000 }),
  ]);
  context.after(() => socket.destroy());
  const ask = (): Promise<unknown> => connection.send(ApiVersionsClient, 0, {});
  const answers = [ask(), ask(), ask()];
  const failure = assert.rejects(ask(), { reason: "DEADLINE" });

  for (const [correlationId, answer] of answers.entries()) {
    await clock.advance(900);
    socket.write(emptyResponse(correlationId));
    await answer;
  }
  await clock.advance(1_000);

  assert.equal(connection.isOpen, false);
  await failure;
});
