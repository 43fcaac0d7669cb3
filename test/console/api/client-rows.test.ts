import assert from "node:assert/strict";
import { test } from "node:test";
import type { ConnectionDescription, ListConnectionsOptions, Quire } from "../../../src/client/index.ts";
import { clientRows } from "../../../src/console/api/client-rows.ts";
import type { ClientsAnswer } from "../../../src/console/api/messages.ts";
import { serveApi } from "./harness.ts";

const connection = (serial: number, given: Partial<ConnectionDescription> = {}): ConnectionDescription => ({
  ...{ id: `1-k3f9xa-${serial}`, nodeId: 1, protocol: "grpc", address: `10.0.0.7:${serial}`, tls: false },
  ...{ user: "shop", credential: "password", otherUsers: [], clientId: "checkout", openedMs: serial, openMs: 1 },
  ...{ bytesIn: 10, bytesOut: 0, requests: 1, subscriptions: [], hasMoreSubscriptions: false },
  ...given,
});

test("the connections of one program are one row with their sums, also if a search matches only one of them", () => {
  const subscriptions = [{ kind: "topic", topic: "orders", group: "" }] as const;
  const all = [connection(1), connection(2, { nodeId: 3, subscriptions }), connection(3, { subscriptions })];
  const [row, ...others] = clientRows([...all, connection(4, { clientId: "x" })], { order: "age", contains: "ORD" });
  assert.deepEqual(
    [row?.ids.length, row?.nodeIds, row?.bytesIn, row?.subscriptions, others],
    [3, [1, 3], 30, subscriptions, []],
  );
});

test("another machine, user or protocol is another client, and so is each AMQP connection without a name", () => {
  const unnamed = { protocol: "amqp", clientId: "" };
  const others = [{ address: "10.0.0.8:1" }, { user: "eve" }, { protocol: "kafka" }, unnamed, unnamed, {}, {}];
  const rows = clientRows(
    others.map((given, at) => connection(at, given)),
    { order: "bytesIn", contains: "" },
  );
  assert.deepEqual(
    rows.map(({ ids }) => ids.length),
    [2, 1, 1, 1, 1, 1],
  );
});

test("clients are joined across pages, and an answer says so if the connections are too many", async (t) => {
  let total = 2_500;
  const list = async ({ after = "0", pageSize = 100, contains }: ListConnectionsOptions) => {
    if (contains === ":77777") return { items: [connection(77_777)], total: 1, next: undefined, unreportedBrokers: [] };
    const [start, end] = [Number(after), Math.min(total, Number(after) + pageSize)];
    const items = Array.from({ length: end - start }, (_, at) => connection(start + at));
    return { items, total, next: end < total ? String(end) : undefined, unreportedBrokers: [] };
  };
  const api = await serveApi(t, { connections: () => ({ list }), close: async () => {} } as unknown as Quire);
  const ask = async (): Promise<unknown> => {
    const { items, part } = (await api.get("/clients")).json as ClientsAnswer;
    return [items.map(({ ids }) => ids.length), part];
  };
  assert.deepEqual(await ask(), [[2_500], undefined]);
  const own = await api.get("/client-connections?protocol=grpc&host=10.0.0.7&user=shop&clientId=checkout");
  assert.equal((own.json as { total: number }).total, 2_500);
  total = 150_000;
  assert.deepEqual(await ask(), [[5_000], { joined: 5_000, connections: 150_000 }]);
  const ofClient = "/client-connections?protocol=grpc&host=10.0.0.7&user=shop&clientId=checkout";
  assert.deepEqual(((await api.get(ofClient)).json as ClientsAnswer).part, { joined: 5_000, connections: 150_000 });
  for (const path of ["/clients?", `${ofClient}&`]) {
    const { items, part } = (await api.get(`${path}contains=:77777`)).json as ClientsAnswer;
    assert.deepEqual([items.map(({ id }) => id), part], [["1-k3f9xa-77777"], undefined], "a search finds the others");
  }
});
