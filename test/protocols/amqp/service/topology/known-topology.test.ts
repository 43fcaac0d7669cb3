import assert from "node:assert/strict";
import { test } from "node:test";
import { NEWEST_FEATURE_LEVEL } from "../../../../../src/base/feature-level.js";
import { MetadataMachine } from "../../../../../src/core/cluster/metadata/metadata-machine.js";
import { pack } from "../../../../../src/protocols/amqp/model/packed.js";
import type { TemporaryQueues } from "../../../../../src/protocols/amqp/service/temporary/temporary-port.js";
import { KnownTopology } from "../../../../../src/protocols/amqp/service/topology/known-topology.js";
import { LocalAmqp } from "../../../../../src/protocols/amqp/state/local-amqp.js";
import type { Routing } from "../../../../../src/server/routing/routing.js";
import { founding, node, spec } from "../../../../core/cluster/examples.js";
import { at, messageTo, policySpec, queueSpec, toQueue } from "../../../../support/amqp/specs.js";

test("a snapshot of the metadata replaces the bindings, the queues and the policies by which a broker routes", () => {
  const record = { ...founding(1, 2, 3), featureLevel: NEWEST_FEATURE_LEVEL };
  const [controller, lagging] = [new MetadataMachine(record), new MetadataMachine(record)];
  const temporary = { watchBindings() {}, find() {} } as unknown as TemporaryQueues;
  const topology = new KnownTopology({ view: { amqp: new LocalAmqp(lagging) } } as unknown as Routing, temporary);
  const { state } = controller;
  const declare = (name: string, exchange: string): void => {
    const topic = { topicId: "0123456789", createdMs: 0, spec: spec(""), placements: [[1, 2, 3].map(node)], mayNameTopic: true };
    state.apply({ kind: "declare-amqp-queue", queue: pack(queueSpec(name)), topic });
    state.apply({ kind: "bind", binding: pack(toQueue(exchange, name)) });
  };
  const routed = (exchange: string): string[] =>
    topology.route(topology.exchange(at(exchange)) ?? assert.fail(), messageTo(exchange)).queues.map((queue) => queue.spec.name);
  for (const name of ["kept", "replaced"]) declare(name, "amq.fanout");
  lagging.restore(controller.snapshot());
  assert.deepEqual([routed("amq.fanout"), routed("amq.topic")], [["kept", "replaced"], []]);
  const before = { kept: topology.queue(at("kept")), replaced: topology.queue(at("replaced")) };

  state.apply({ kind: "delete-topic", name: "replaced" });
  declare("replaced", "amq.direct");
  state.apply({ kind: "set-policy", policy: policySpec("p", "amq.topic", { "alternate-exchange": "amq.direct" }) });
  lagging.restore(controller.snapshot());

  assert.deepEqual(["amq.fanout", "amq.direct", "amq.topic"].map(routed), [["kept"], ["replaced"], ["replaced"]]);
  assert.equal(topology.queue(at("kept")), before.kept);
  assert.notEqual(topology.queue(at("replaced")), before.replaced);
});
