import assert from "node:assert/strict";
import { test } from "node:test";
import { RelayConnection } from "../../../src/client/outbox/relay-connection.ts";
import type { SqlPoolClient } from "../../../src/client/outbox/sql-client.ts";
import { ManualClock } from "../../core/cluster/manual-clock.ts";

test("a statement without an answer fails after 30 s, although the driver has no time limit", async () => {
  const clock = new ManualClock();
  const client: SqlPoolClient = {
    query: ({ text }) => (text.startsWith("LISTEN") ? Promise.resolve({ rows: [] }) : new Promise(() => {})),
    on: () => {},
    release: () => {},
  };
  const connection = await RelayConnection.open(
    { connect: async () => client },
    "channel",
    () => {},
    clock,
    new AbortController().signal,
  );

  const failed = assert.rejects(connection.query({ text: "SELECT" }), {
    reason: "DEADLINE",
    message: /within 30000 ms/,
  });
  await clock.advance(30_000);

  await failed;
});
