import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { METADATA_REPLICA_SET } from "../../../src/base/ids.ts";
import { Scenario } from "./scenario.ts";

test("the view of a running broker keeps its topics when the log of the metadata turns out to be damaged", () =>
  Scenario.run(async (scenario, { topic }) => {
    const broker = scenario.leader ?? assert.fail();
    const { view } = broker.routing ?? assert.fail();
    let hasLostTopic = false;
    view.watch(() => (hasLostTopic ||= view.topic(topic.name) === undefined));
    const damage = new QuireError("LOG_CORRUPT", "a log cannot be read");
    broker.replicas?.get(METADATA_REPLICA_SET)?.fail(damage, { isLogDamaged: true });
    await scenario.until(() => broker.routing?.view.ready);
    await topic.send(1);
    assert.deepEqual([hasLostTopic, broker.routing?.view.topic(topic.name)?.name], [false, topic.name]);
  }));
