import assert from "node:assert/strict";
import { test } from "node:test";
import { systemClock } from "../../../src/base/system-ports.ts";
import { Connections } from "../../../src/client/connection/connections.ts";
import { QuireError } from "../../../src/client/index.ts";
import type { Channel } from "../../../src/wire/transport.ts";

/** Channels that never connect. */
function dial(): Channel {
  let close = (): void => {};
  const closed = new Promise<void>((_, reject) => {
    close = () => reject(new QuireError("CANCELLED", "the channel is closed"));
  });
  closed.catch(() => {});
  return { ready: () => closed, close } as Partial<Channel> as Channel;
}

test("a call that waits for a broker whose address has changed can be retried, and ends only with the client", async () => {
  const connections = new Connections(
    { keepaliveTimeMs: 1_000, keepaliveTimeoutMs: 1_000, stallMs: 1_000 },
    { clock: systemClock, dial },
  );
  const former = assert.rejects(connections.ready("former:1", "control"), { reason: "BROKER_UNREACHABLE" });
  const present = assert.rejects(connections.ready("present:1", "control"), { reason: "CANCELLED" });
  connections.retain(new Set(["present:1"]));
  await former;
  connections.close();
  await present;
});
