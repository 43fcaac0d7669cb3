import { test } from "node:test";
import { withoutBrowser } from "../../../support/browser.ts";
import { change, logInAtProvider, setUp } from "../../../system/administration-scene.ts";
import { until } from "../../../system/test-cluster.ts";

test("MQTT filters are mapped and removed in a browser", { skip: withoutBrowser }, async (t) => {
  const { page, quire, url } = await setUp(t);
  await page.goto(`${url}/login`);
  await logInAtProvider(page);
  await quire.topic("orders").create({ partitions: 2, replicas: 1 });
  await page.goto(`${url}/mqtt?tab=mappings`);
  await change(page, "Map a filter", "Map the filter", { Filter: "shop/#", Topic: "orders" });
  await change(page, "Remove: shop/#", "Remove the mapping");
  await until("the removal", async () => (await quire.mqtt().mappings()).mappings.length === 0);
});
