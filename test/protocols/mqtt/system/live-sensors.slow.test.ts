/** Runs examples/live-sensors with a real browser. */
import assert from "node:assert/strict";
import { devNull } from "node:os";
import { test } from "node:test";
import { splitAddress } from "../../../../src/base/address.ts";
import { openPage, withoutBrowser } from "../../../support/browser.ts";
import { Program } from "../../../support/outside-clients/program.ts";
import { until, WAIT_MS_MAX } from "../../../support/until.ts";
import { MqttCluster } from "../support/mqtt-cluster.ts";

test("the page shows the sensors' values and the service's commands live, as text, and again after a reload", {
  skip: withoutBrowser,
}, async (t) => {
  await using cluster = await MqttCluster.start({ brokers: 1 });
  const env = {
    QUIRE_BROKERS: cluster.brokers.addresses.join(","),
    MQTT_PORTS: `${splitAddress(cluster.address(1)).port}`,
    PAGE_PORT: "0",
  };
  const start = async (name: string): Promise<Program> => {
    const program = new Program(name, [process.execPath, `examples/live-sensors/${name}.ts`], devNull, { env });
    t.after(() => program.kill());
    await until(() => {
      program.assertNotCrashed();
      return program.lines.length > 0;
    }, `${name} starts`);
    return program;
  };
  const service = await start("service");
  const sensors = await start("sensors");
  const page = await openPage(t);
  page.setDefaultTimeout(WAIT_MS_MAX);
  const untilRow = (name: string | RegExp) => page.getByRole("row", { name, exact: true }).waitFor();

  await page.goto(service.lines[0]?.replace("open ", "") ?? "");
  for (const row of [/^cellar 1\d\.\d heat$/, /^kitchen 2\d\.\d rest$/, /^roof \d\d\.\d cool$/]) await untilRow(row);
  await sensors.kill();

  const device = await cluster.connect();
  await device.publishAsync("rooms/<i>shed/celsius", "<b>hot", { qos: 1, retain: true });
  await untilRow("<i>shed <b>hot check the sensor");
  assert.equal(await page.locator("i, b").count(), 0);
  await device.publishAsync("rooms/<i>shed/celsius", "5", { qos: 1, retain: true });
  await untilRow("<i>shed 5 heat");

  await page.reload();
  await untilRow("<i>shed 5 heat");
  await service.stop();
});
