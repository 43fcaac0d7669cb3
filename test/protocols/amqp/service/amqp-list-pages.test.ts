import assert from "node:assert/strict";
import { test } from "node:test";
import type { Edge } from "../../../../src/api/edge.ts";
import { ownCall } from "../../../../src/base/call-context.ts";
import type { AmqpRouting } from "../../../../src/protocols/amqp/service/amqp-routing.ts";
import { listAmqpObjects } from "../../../../src/protocols/amqp/service/amqp-service.ts";
import { immediateLane } from "../../../support/immediate-lane.ts";

/** A broker whose queue `q<n>` has `n % 7` ready messages. It counts its expensive steps. */
function brokerWith(length: number) {
  const counts = { described: 0, listed: 0, rulesRead: 0 };
  const numbers = Array.from({ length }, (_, at) => (at * 7_919) % length);
  const queues = numbers.map((number) => ({
    kind: "stored",
    spec: { vhost: "/", name: `q${number}`, arguments: [] },
    get rules() {
      counts.rulesRead++;
      return { type: "classic" };
    },
  }));
  const progress = numbers.map((id) => ({ info: { id }, unreportedPartitions: 0, waiting: id % 7, retrying: 0 }));
  const list =
    <Item>(items: Item[]) =>
    () => {
      counts.listed += items.length;
      return items;
    };
  const topology = {
    catchUpIfPossible: () => undefined,
    vhosts: () => ["/"],
    hasVhost: () => true,
    defaultQueueType: () => undefined,
    vhostDetails: () => ({}),
    policies: () => [],
    exchanges: () => [],
    queues: list(queues),
    bindings: list(queues.map(({ spec }) => ({ vhost: "/", source: "x", destination: spec.name }))),
    *queueCount() {
      yield;
      return length;
    },
    *bindingCounts() {
      yield;
      return new Map([["x", length]]);
    },
  };
  const stored = { queues: { get: (name: string) => ({ group: Number(name.slice(1)) }) } };
  const edge = {
    scheduler: { of: () => immediateLane },
    clock: { after: () => ({ cancel() {} }), monotonicMs: () => 0 },
    time: { now: () => ({ latestMs: 0 }) },
    statistics: { cluster: async () => ({ snapshot: { queues: progress, topics: new Map() } }) },
    amqp: { topology },
    view: { ready: true, section: () => ({ vhosts: { get: () => stored } }) },
    queues: { view: { group: () => ({ name: `group-${++counts.described}` }) } },
  } as unknown as Edge & AmqpRouting;
  const request = { vhost: "", contains: "", source: "", fullestFirst: false, withoutStatus: false, pageSize: 10 };
  const page = (kind: string, changes: object = {}) =>
    listAmqpObjects(
      edge,
      { ...request, kind, pageToken: "", ...changes },
      ownCall(() => 30_000),
    );
  return { counts, page, numbers };
}

for (const fullestFirst of [false, true]) {
  test(`all pages of a list ${fullestFirst ? "by fullness" : "by name"} together describe each queue once, in order`, async () => {
    const { counts, page, numbers } = brokerWith(30);
    const names: unknown[] = [];
    let pageToken = "";
    do {
      const { objects = [], nextPageToken = "" } = await page("queue", { fullestFirst, pageToken });
      names.push(...objects.map((object) => "queue" in object && object.queue?.name));
      pageToken = nextPageToken;
    } while (pageToken !== "");
    const sorted = numbers.toSorted((a, b) => (fullestFirst && (b % 7) - (a % 7)) || (`${a}` < `${b}` ? -1 : 1));
    assert.deepEqual([names, counts.described], [sorted.map((number) => `q${number}`), 30]);
  });
}

test("a page of the fullest of 2,000 queues looks closely only at its own", async () => {
  const { counts, page } = brokerWith(2_000);
  assert.equal((await page("queue", { fullestFirst: true })).total, 2_000);
  assert.equal(counts.described, 10);
  assert.ok(counts.rulesRead <= 40, `the rules of ${counts.rulesRead} queues were read`);
});

test("the counts of virtual hosts and exchanges list no queue and no binding", async () => {
  const { counts, page } = brokerWith(2_000);
  const [object = {}] = (await page("vhost")).objects ?? [];
  const vhost = "vhost" in object ? object.vhost : undefined;
  await page("exchange");
  assert.deepEqual([vhost?.queues, vhost?.bindings, counts.listed], [2_000, 2_000, 0]);
});
