import assert from "node:assert/strict";
import { test } from "node:test";
import type { Edge } from "../../../../src/api/edge.js";
import { ownCall } from "../../../../src/base/call-context.js";
import type { AmqpRouting } from "../../../../src/protocols/amqp/service/amqp-routing.js";
import { listAmqpObjects } from "../../../../src/protocols/amqp/service/amqp-service.js";
import { immediateLane } from "../../../support/immediate-lane.js";

test("all pages of a list together describe each queue once", async () => {
  const queues = Array.from({ length: 30 }, (_, at) => ({
    kind: "stored",
    spec: { vhost: "/", name: `q${at}`, arguments: [] },
    rules: { type: "classic" },
  }));
  let described = 0;
  const edge = {
    scheduler: { of: () => immediateLane },
    amqp: { topology: { catchUpIfPossible: () => undefined, vhosts: () => ["/"], queues: () => queues } },
    view: { ready: true, section: () => ({ vhosts: { get: () => ({ queues: { get: () => ({ group: 7 }) } }) } }) },
    queues: { view: { group: () => ({ name: `group-${++described}` }) } },
  } as unknown as Edge & AmqpRouting;
  const request = {
    kind: "queue",
    vhost: "",
    contains: "",
    source: "",
    fullestFirst: false,
    withoutStatus: true,
    pageSize: 10,
    pageToken: "",
  };
  const context = ownCall(() => 30_000);
  let listed = 0;
  do {
    const { objects = [], nextPageToken = "" } = await listAmqpObjects(edge, request, context);
    listed += objects.length;
    request.pageToken = nextPageToken;
  } while (request.pageToken !== "");
  assert.deepEqual([listed, described], [30, 30]);
});
