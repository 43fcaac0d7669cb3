import assert from "node:assert/strict";
import { test } from "node:test";
import { NEWEST_FEATURE_LEVEL } from "../../../../../src/base/feature-level.ts";
import { finish } from "../../../../../src/base/scheduler/sliced.ts";
import { LocalView } from "../../../../../src/core/cluster/local-view.ts";
import { MetadataMachine } from "../../../../../src/core/cluster/metadata/metadata-machine.ts";
import { MetadataState } from "../../../../../src/core/cluster/metadata/metadata-state.ts";
import type { CommandOf } from "../../../../../src/core/cluster/metadata/section-key.ts";
import { pack } from "../../../../../src/protocols/amqp/model/packed.ts";
import type { AmqpRouting } from "../../../../../src/protocols/amqp/service/amqp-routing.ts";
import type { TemporaryQueues } from "../../../../../src/protocols/amqp/service/temporary/temporary-port.ts";
import { KnownTopology } from "../../../../../src/protocols/amqp/service/topology/known-topology.ts";
import { AmqpObjects } from "../../../../../src/protocols/amqp/state/amqp-objects.ts";
import { founding, node, spec } from "../../../../core/cluster/examples.ts";
import { FakeClock } from "../../../../support/fake-clock.ts";
import { at, messageTo, policySpec, queueSpec, toQueue } from "../../support/specs.ts";

test("a snapshot of the metadata replaces the bindings, the queues and the policies by which a broker routes", () => {
  const record = { ...founding(1, 2, 3), featureLevel: NEWEST_FEATURE_LEVEL };
  const state = new MetadataState<CommandOf<AmqpObjects>>(record, [AmqpObjects]);
  const lagging = new MetadataMachine(record, [AmqpObjects]);
  const view = new LocalView({ self: node(1), incarnation: "disk-1", machine: lagging, clock: new FakeClock() });
  const temporary = { watchBindings() {}, find() {} } as unknown as TemporaryQueues;
  const topology = new KnownTopology({ view, amqp: {} } as unknown as AmqpRouting, temporary);
  const declare = (name: string, exchange: string): void => {
    const topic = {
      topicId: "0123456789",
      createdMs: 0,
      spec: spec(""),
      placements: [[1, 2, 3].map(node)],
      mayNameTopic: true,
    };
    state.apply({ kind: "declare-amqp-queue", queue: pack(queueSpec(name)), topic });
    state.apply({ kind: "bind", binding: pack(toQueue(exchange, name)) });
  };
  const routed = (exchange: string): string[] =>
    finish(topology.route(topology.exchange(at(exchange)) ?? assert.fail(), messageTo(exchange))).queues.map(
      (queue) => queue.spec.name,
    );
  for (const name of ["kept", "replaced"]) declare(name, "amq.fanout");
  lagging.restore(state.snapshot());
  assert.deepEqual([routed("amq.fanout"), routed("amq.topic")], [["kept", "replaced"], []]);
  const before = { kept: topology.queue(at("kept")), replaced: topology.queue(at("replaced")) };

  state.apply({ kind: "delete-topic", name: "replaced" });
  declare("replaced", "amq.direct");
  state.apply({ kind: "set-policy", policy: policySpec("p", "amq.topic", { "alternate-exchange": "amq.direct" }) });
  lagging.restore(state.snapshot());

  assert.deepEqual(["amq.fanout", "amq.direct", "amq.topic"].map(routed), [["kept"], ["replaced"], ["replaced"]]);
  assert.equal(topology.queue(at("kept")), before.kept);
  assert.notEqual(topology.queue(at("replaced")), before.replaced);
});
