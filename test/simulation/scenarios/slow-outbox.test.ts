import assert from "node:assert/strict";
import { test } from "node:test";
import { Deliverer } from "../../../src/client/outbox/deliverer.ts";
import { resolveRelayOptions } from "../../../src/client/outbox/relay-options.ts";
import type { Delivery, RelayTables } from "../../../src/client/outbox/relay-tables.ts";
import { Tickets } from "../../../src/client/outbox/tickets.ts";
import { MINUTE_MS, numbers, Scenario, SECOND_MS } from "./scenario.ts";
import { readAll } from "./transaction-support.ts";

const RECORD_BYTES = 100_000;

test("an outbox delivers a backlog that a quota delays for longer than deliveryTimeoutMs", () =>
  Scenario.run(async (scenario, { quire, topic }) => {
    await quire.security.setQuota({ clientId: "relay", bytesInPerSecond: 50_000 });
    await scenario.sleep(SECOND_MS);
    const tickets = await Tickets.open(
      (await scenario.connect({ clientId: "relay" })).quire,
      "tickets",
      new AbortController().signal,
    );
    const columns = {
      topic: topic.name,
      partition: null,
      key: null,
      headers: "[]",
      job: null,
      timestamp_ms: String(scenario.nowMs),
    };
    const pending = numbers(40).map(String);
    let open: Delivery | undefined;
    const tables: Partial<RelayTables> = {
      candidates: async (count) =>
        pending.slice(0, count).map((id) => ({ id, bytes: RECORD_BYTES, wasRefused: false })),
      records: async ({ recordIds }) =>
        recordIds.map((id) => ({ ...columns, id, value: Buffer.from(id.padEnd(RECORD_BYTES)) })),
      async open(delivery) {
        open = delivery;
        return true;
      },
      async close({ recordIds }, { kind }) {
        open = undefined;
        if (kind === "delivered") pending.splice(0, recordIds.length);
        return true;
      },
    };
    const errors: Error[] = [];
    const onError = (error: Error): void => void errors.push(error);
    const deliverer = new Deliverer(resolveRelayOptions({ onError }));

    await scenario.until(async () => {
      await deliverer
        .run(tables as RelayTables, tickets, { ticketTopic: "tickets", newest: 0, open, relay: null, leaseLeftMs: 0 })
        .catch(onError);
      return pending.length === 0;
    }, 15 * MINUTE_MS);

    assert.deepEqual(await readAll(topic), numbers(40));
    assert.match(String(errors[0]), /could not be committed within/);
  }));
