/** The console of two brokers with required TLS and required logins. */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { get } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { Page } from "playwright-core";
import { connect, type Quire, type SecurityOptions } from "quiremq";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { openPage, withoutBrowser } from "../support/browser.ts";
import { makeCertificates } from "../support/certificates.ts";
import { InProcessBroker } from "../support/in-process-broker.ts";
import { until } from "./test-cluster.ts";

const PASSWORD = "the password of ada";
const folder = mkdtempSync(join(tmpdir(), "quire-test-"));
const auditFile = join(folder, "audit.log");
let brokers: InProcessBroker[] = [];
let [first, second, caFile, watcherToken] = ["", "", "", ""];
let admin: Quire;

/** Whether both brokers know the credentials, and rules for them. */
async function areKnown(credentials: SecurityOptions): Promise<boolean> {
  for (const { address } of brokers) {
    const quire = await connect({ brokers: [address], tls: { caFile }, ...credentials }).catch(() => undefined);
    const caller = await quire?.security.caller().finally(() => quire.close());
    if (caller === undefined || caller.rules.length === 0) return false;
  }
  return true;
}

before(async () => {
  const certificates = await makeCertificates(folder, { brokers: [1, 2], users: ["admin"] });
  caFile = certificates.caFile;
  const addresses = (await freePorts(6)).map((port) => `127.0.0.1:${port}`);
  brokers = [1, 2].map((nodeId) => {
    const [address = "", peer = "", http = ""] = addresses.slice(3 * (nodeId - 1));
    const { certFile, keyFile } = certificates.broker(nodeId);
    const flags = [
      ...[
        "--node-id",
        String(nodeId),
        "--data-folder",
        join(folder, `data-${nodeId}`),
        "--peers",
        `1@${addresses[1]},2@${addresses[4]}`,
      ],
      ...[
        "--listen",
        address,
        "--peer-listen",
        peer,
        "--http-listen",
        http,
        "--auth-mode",
        "required",
        "--auth-administrators",
        "admin",
      ],
      ...[
        "--tls-cert-file",
        certFile,
        "--tls-key-file",
        keyFile,
        "--tls-ca-file",
        caFile,
        "--tls-client-ca-file",
        caFile,
      ],
      ...(nodeId === 1 ? ["--audit-file", auditFile] : []),
    ];
    return new InProcessBroker({ nodeId, address, flags });
  });
  [first, second] = [`https://${addresses[2]}`, `https://${addresses[5]}`];
  await Promise.all(brokers.map((broker) => broker.start()));
  admin = await connect({
    brokers: brokers.map(({ address }) => address),
    tls: { caFile, ...certificates.user("admin") },
  });
  for (const name of ["orders", "salaries"]) await admin.topic(name).create({ partitions: 1, replicas: 2 });
  await admin.topic("orders").send({ city: "Ulm" });
  await admin.security.createUser("ada", { password: PASSWORD });
  await admin.security.createUser("watcher");
  watcherToken = (await admin.security.createToken({ user: "watcher" })).secret;
  await admin.security.changeRules({
    add: [
      { principal: "user:ada", operation: "read", resource: "topic", name: "orders" },
      { principal: "user:ada", operation: "write", resource: "topic", name: "orders" },
      { principal: "user:watcher", operation: "describe", resource: "cluster" },
    ],
  });
  await until("the users", () => areKnown({ token: watcherToken }));
});

after(async () => {
  await admin?.close({ timeoutMs: 0 });
  await Promise.all(brokers.map((broker) => broker.stop()));
  rmSync(folder, { recursive: true, force: true });
});

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const heading = (page: Page, name: string) => page.getByRole("heading", { level: 1, name });

async function logInAsAda(page: Page, password: string): Promise<void> {
  await page.getByLabel("User name").fill("ada");
  await page.getByLabel("Password", { exact: true }).fill(password);
  await page.keyboard.press("Enter");
}

test("a browser logs in, is offered what its user may do, and returns to the login", {
  skip: withoutBrowser,
}, async (t) => {
  const page = await openPage(t, { ignoreHTTPSErrors: true, viewport: { width: 1280, height: 800 } });
  const navigation = page.getByRole("navigation", { name: "Console" });

  await t.test("a link opens after the login", async () => {
    await page.goto(`${first}/topics/orders`);
    await logInAsAda(page, "not the password");
    assert.equal(await page.getByRole("alert").textContent(), "The user name or the password is wrong.");
    await logInAsAda(page, PASSWORD);
    await heading(page, "orders").waitFor();
    await navigation.getByText("Logged in as ada").waitFor();
    const [cookie] = await page.context().cookies();
    assert.deepEqual([cookie?.secure, cookie?.httpOnly, cookie?.sameSite], [true, true, "Strict"]);
  });

  await t.test("a user of one topic reads and writes it, and is told what else needs a permission", async () => {
    await page.getByRole("button", { name: "Delete", exact: true, disabled: true }).waitFor();
    assert.equal(
      await button(page, "Delete").getAttribute("title"),
      "You lack the permission “delete” on the topic orders.",
    );
    assert.ok(await button(page, "Send a record").isEnabled());
    await page.getByRole("link", { name: "Records", exact: true }).click();
    await page.getByRole("table", { name: "Records", exact: true }).getByText("Ulm").waitFor();
    await navigation.getByRole("link", { name: "Topics", exact: true }).click();
    await page.getByText("1 topic", { exact: true }).waitFor();
    assert.deepEqual(
      [
        await button(page, "Create a topic").count(),
        await navigation.getByRole("link", { name: "Brokers", exact: true }).count(),
      ],
      [0, 0],
    );
    await page.goto(`${first}/brokers`);
    await page.getByText("You lack the permission “describe” on the cluster.").waitFor();
    const post = (path: string): Promise<number> =>
      page.evaluate(
        async (to) =>
          (await fetch(to, { method: "POST", headers: { "content-type": "application/json" }, body: "{}" })).status,
        path,
      );
    assert.deepEqual([await post("/api/topics/orders/records"), await post("/api/topics/orders/delete")], [200, 403]);
  });

  await t.test("the audit log leads to the browser", () =>
    until("the line", () =>
      /"event":"login-refused".*"user":"ada".*"clientId":"console-127\.0\.0\.1"/.test(readFileSync(auditFile, "utf8")),
    ),
  );

  await t.test("the audit log has the record that the user has sent", async () => {
    const line = (): string | undefined => /.*console\/POST.*/.exec(readFileSync(auditFile, "utf8"))?.[0];
    await until("the line", () => line() !== undefined);
    const { event, user, address, object, outcome } = JSON.parse(line() ?? "");
    assert.deepEqual(
      [event, user, address, object, outcome],
      ["change", "ada", "127.0.0.1", { topic: "orders", partition: 0, offset: 1 }, "OK"],
    );
  });

  await t.test("a token opens another broker of the same host, and a logout there ends only that session", async () => {
    await page.goto(`${second}/brokers`);
    await button(page, "Token").click();
    await page.getByLabel("API token or JWT").fill(`Bearer ${watcherToken} `);
    await button(page, "Log in").click();
    await page
      .getByRole("table", { name: "Brokers", exact: true })
      .getByRole("rowheader", { name: "Broker 2" })
      .waitFor();
    await button(page, "Log out").click();
    await heading(page, "Log in").waitFor();
    await page.goto(`${first}/topics/orders/records?from=live`);
    await navigation.getByText("Logged in as ada").waitFor();
  });

  await t.test("a new password ends the session", async () => {
    await admin.security.updateUser("ada", { password: `a new ${PASSWORD}` });
    await page.getByText("Your session has ended.").waitFor();
    await heading(page, "Log in").waitFor();
  });
});

function ask(path: string, authorization?: string): Promise<{ readonly status: number; readonly text: string }> {
  return new Promise((resolve, reject) => {
    const options = {
      ca: readFileSync(caFile),
      agent: false,
      headers: authorization === undefined ? {} : { authorization },
    };
    get(first + path, options, (response) => {
      response.toArray().then((pieces) => resolve({ status: response.statusCode ?? 0, text: pieces.join("") }), reject);
    }).on("error", reject);
  });
}

test("the metrics need a user who may describe the cluster, and stay available to it without a quorum", async () => {
  const scrape = async (): Promise<string> => {
    const { status, text } = await ask("/metrics", `Bearer ${watcherToken}`);
    assert.equal(status, 200, text);
    return text;
  };
  assert.match(await scrape(), /^quire_build_info/m);
  await admin.security.createUser("stranger", { password: PASSWORD });
  await until(
    "the refusal",
    async () => (await ask("/metrics", `Basic ${btoa(`stranger:${PASSWORD}`)}`)).status === 403,
  );
  assert.deepEqual([(await ask("/metrics")).status, (await ask("/livez")).status], [401, 200]);
  await brokers[1]?.stop();
  await until("the loss of the quorum", async () => /^quire_partitions_leaderless [1-9]/m.test(await scrape()));
});
