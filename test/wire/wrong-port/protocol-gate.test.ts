import assert from "node:assert/strict";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { until } from "../../support/until.ts";
import { GET, listen } from "./gate-scene.ts";

test("the log names the advertised port for a Kafka client, once a minute", async (t) => {
  const { ask, warnings, clock } = await listen(t, "grpc");
  const apiVersions = Buffer.from("0000000a0012000000000001ffff", "hex");
  for (const pauseMs of [0, 0, 60_000]) {
    clock.advance(pauseMs);
    assert.equal(await ask(apiVersions), "");
  }
  assert.equal(warnings.length, 2);
  assert.match(warnings[1] ?? "", /Kafka clients use port 19092 \(kafka.listen\).*"omitted":1/);
});

test("silent connections neither stay in the gate, nor keep others out, nor outlast a stop", async (t) => {
  const { open, ask, clock, gate } = await listen(t, "kafka");
  const late = open();
  await until(() => clock.timers === 1);
  clock.advance(500);
  assert.equal(await text(late.end(GET)), GET);
  const silent = Array.from({ length: 64 }, () => text(open()));
  await until(() => clock.timers === silent.length);
  assert.equal(await ask(GET), GET);
  gate.close();
  await Promise.all(silent);
  await until(() => clock.timers === 0);
});
