/** One small fleet, as operators see it in the command line, the metrics and the console. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { PHONE } from "../../../console/web/open-console.ts";
import { openPage, withoutBrowser } from "../../../support/browser.ts";
import { STEADY_LEADERS } from "../../../support/in-process-cluster.ts";
import { ReusedQuire } from "../../../support/reused-quire.ts";
import { Stubs } from "../../../support/stubs.ts";
import { until } from "../../../support/until.ts";
import { MqttCluster } from "../support/mqtt-cluster.ts";

/** The MQTT topic of a message cannot have control characters. */
const ODD_NAME = "\u202e<img>&?/..";
const ODD = `\u001b[2J\u009b${ODD_NAME}`;
const LASTING = { clean: false, properties: { sessionExpiryInterval: 3_600 } };

let cluster: MqttCluster;
const reused = new ReusedQuire();
const quire = (line: string) => reused.run([...line.split(" "), "--brokers", cluster.brokers.addresses.join()]);

async function output(line: string): Promise<string> {
  const { code, stdout, stderr } = await quire(line);
  assert.equal(code, 0, stderr);
  assert.doesNotMatch(stdout.replaceAll("\n", ""), /\p{Cc}/u, line);
  return stdout;
}

before(async () => {
  cluster = await MqttCluster.start({
    brokers: 1,
    http: true,
    flags: [...STEADY_LEADERS, "--auth-mode", "optional", "--auth-allow-plaintext", "true"],
  });
  const away = await cluster.raw(1, { ...LASTING, clientId: "007" });
  for (const filter of ["a/#", "$share/g/a/#"]) await away.subscribe(filter);
  await away.disconnect();
  const odd = await cluster.raw(1, {
    clientId: ODD,
    will: { topic: ODD_NAME, payload: Buffer.from(ODD) },
    properties: { maximumPacketSize: 200 },
  });
  for (const filter of [ODD_NAME, "a/long"]) await odd.subscribe(filter);
  const payloads = {
    "a/json": '{"celsius":21}',
    "a/bytes": Buffer.from([255, 0]),
    "a/long": "€".repeat(900),
    [`a/${ODD_NAME}`]: ODD,
  };
  const properties = { contentType: ODD, userProperties: { [ODD]: ODD } };
  for (const [name, payload] of Object.entries(payloads))
    await odd.publish(name, payload, { retain: true, properties });
  await odd.publish(ODD_NAME, "echo", { qos: 0 });
  await odd.receive();
  const admin = (await cluster.brokers.connect()).mqtt();
  await until(
    () => admin.summary().then(({ backlog, online }) => backlog === 8 && online === 1),
    "the coordinators have matched the messages",
  );
});
after(() => Promise.all([reused[Symbol.asyncDispose](), cluster[Symbol.asyncDispose]()]));

test("the commands show sessions, messages and losses, and print no control character of a device", async () => {
  assert.match(await output("mqtt status"), /1 online, 1 offline.*Backlog +8.*4 messages.*too_large +1/s);
  assert.match(
    await output("mqtt clients --sort backlog --limit 1"),
    /007 +– +offline .* 2 +4 +0 +0 +in .*Showing 1 of 2/s,
  );
  assert.equal(JSON.parse(await output("mqtt clients --state online --json")).clients[0].clientId, ODD);
  assert.match(await output(`mqtt client ${ODD}`), /dropped 1 message.*a\/long.*WILL/s);
  assert.match(await output("mqtt groups"), /\$share\/g\/a\/# +1 +0 +4/);
  assert.match(await output("mqtt group $share/g/a/#"), /007 +offline/);
  assert.match(await output("mqtt retained"), /\(hex\) ff00.*celsius.*€…/s);
  assert.match(await output(`mqtt message a/${ODD_NAME}`), /Content type.*Property/s);
  assert.equal(await output("mqtt message a/json --raw"), '{"celsius":21}');
  assert.equal(JSON.parse(await output("mqtt message a/bytes --json")).payloadBase64, "/wA=");
  for (const line of ["client none", "message none", "group none", "delete-session none"])
    assert.equal((await quire(`mqtt ${line}`)).code, 4, line);
  for (const line of ["clients --limit -1", "clients --user=", "retained a#", "message a/#"])
    assert.equal((await quire(`mqtt ${line}`)).code, 2, line);
  await until(
    async () => (await output("cluster status")).includes("dropped 1 MQTT message (too_large)"),
    "the loss is a warning",
  );
});

test("the metrics have the same numbers", async () => {
  const lines = (await (await fetch(`http://${cluster.brokers.httpAddresses[0]}/metrics`)).text()).split("\n");
  const states = [
    'sessions{state="offline"} 1',
    "subscriptions 4",
    'messages{state="backlog"} 8',
    "retained_messages 4",
  ];
  const totals = [
    'received_total{qos="1"} 4',
    'delivered_total{qos="0"} 1',
    'dropped_total{reason="too_large"} 1',
    'dropped_total{reason="retention"} 0',
  ];
  for (const line of [...states, ...totals]) assert.ok(lines.includes(`quire_mqtt_${line}`), line);
});

test("the content of retained messages and wills follows the rules for their names", async (t) => {
  const stubs = new Stubs(cluster.brokers.addresses[0] ?? "");
  t.after(() => stubs.close());
  await stubs.ask("SecurityService.SetUser", { name: "ada" });
  for (const rule of ["allow ada describe --cluster", "allow ada read --mqtt a/+", "deny ada read --mqtt a/long"])
    await output(`rule ${rule}`);
  const metadata = {
    authorization: `Bearer ${(await stubs.ask("SecurityService.CreateToken", { user: "ada" })).secret}`,
  };
  const { will } = await stubs.ask("MqttService.GetMqttClient", { clientId: ODD }, { metadata });
  const first = await stubs.ask("MqttService.ListMqttRetained", { pageSize: 3 }, { metadata });
  const second = await stubs.ask("MqttService.ListMqttRetained", { pageToken: first.nextPageToken }, { metadata });
  assert.deepEqual([first.messages.length, second.messages.length], [3, 1]);
  const shown = [will, ...first.messages, ...second.messages].filter(
    (each) => each.payload || each.contentType || each.userProperties.length > 0,
  );
  assert.deepEqual(
    shown.map(({ name }) => name),
    ["a/bytes", "a/json"],
  );
});

test("the console shows the texts of devices as text, and deletes after a confirmation", {
  skip: withoutBrowser,
}, async (t) => {
  const page = await openPage(t, PHONE);
  const click = (role: "link" | "button", name: string | RegExp) => page.getByRole(role, { name, exact: true }).click();
  await page.goto(`http://${cluster.brokers.httpAddresses[0]}/mqtt`);
  await click("link", /<img>/);
  await page.getByRole("row", { name: /a\/long/ }).waitFor();
  assert.equal(await page.locator("img").count(), 0);
  await click("button", "Delete session");
  await click("button", "Delete the session");
  await page.getByText("1 session", { exact: true }).waitFor();
  await click("button", "Retained");
  await page.getByText("€€€").waitFor();
  assert.equal(await page.evaluate("document.documentElement.scrollWidth"), PHONE.viewport.width);
  await click("link", "a/json");
  await click("button", "Delete message");
  await click("button", "Delete the message");
  await page.getByText("Deleted 1 retained message").waitFor();
});

test("the audit log has the deletions", async () => {
  assert.equal(await output("mqtt delete-session 007"), "The session 007 is deleted.\n");
  assert.equal(await output("mqtt delete-retained +/long"), "Deleted 1 retained message.\n");
  const audit = JSON.stringify(cluster.brokers.logOf(1).filter(({ part }) => part === "audit"));
  assert.match(audit, /"clientId":"007".*"filter":"\+\/long","deleted":1/);
});
