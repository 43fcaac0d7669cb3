/** A broker behind a real HAProxy, which connects from another loopback address than its clients. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import amqp from "amqplib";
import mqtt from "mqtt";
import { connect } from "quiremq";
import { freePorts } from "../../../../src/tools/local-cluster/free-ports.ts";
import { InProcessCluster } from "../../../support/in-process-cluster.ts";
import { until } from "../../../support/until.ts";
import { folder, ours, read } from "../../../wire/tls/tls-fixture.ts";

const BALANCER = "127.0.0.2";
const skip =
  (process.platform !== "linux" && `only Linux has the address ${BALANCER}`) ||
  (spawnSync("haproxy", ["-v"]).status !== 0 && "haproxy is not on the PATH");
const [user, password] = ["00:1A:2B:3C:4D:5E", "long enough"];

/** The ports take turns, so each version is used with and without TLS. */
const OPTIONS = ["send-proxy-v2", "send-proxy"];

test("behind HAProxy, the connection list and the audit log have the addresses of clients", {
  skip,
}, async (context) => {
  const auditFile = join(folder, "proxied-audit.log");
  const { certFile, keyFile } = ours.broker(1);
  const { caFile } = ours;
  await using cluster = await InProcessCluster.start({
    ...{ brokers: 1, mqtt: true, amqp: true, http: true },
    flags: [
      ...["--proxy-addresses", `${BALANCER}/32`, "--audit-file", auditFile],
      ...["--auth-mode", "optional", "--auth-allow-plaintext", "true", "--tls-mode", "allow"],
      ...["--tls-cert-file", certFile, "--tls-key-file", keyFile, "--tls-ca-file", caFile],
    ],
  });
  await cluster.untilComplete();
  const admin = await cluster.connect({ tls: { caFile } });
  await admin.security.createUser(user, { password });
  await admin.security.changeRules({
    add: [{ principal: `user:${user}`, operation: "all", resource: "vhost", name: "*" }],
  });

  const targets = [cluster.addresses, cluster.mqttAddresses, cluster.amqpAddresses, cluster.httpAddresses].flat();
  const ports = await freePorts(targets.length);
  const [grpcAt = "", mqttAt, amqpAt, httpAt] = ports.map((port) => `127.0.0.1:${port}`);
  const sections = targets.map(
    (target, at) =>
      `listen port-${at}\n bind 127.0.0.1:${ports[at]}\n` +
      ` server one ${target} source ${BALANCER} ${OPTIONS[at % 2]} check\n`,
  );
  const file = join(folder, "haproxy.cfg");
  writeFileSync(
    file,
    `defaults\n mode tcp\n maxconn 50\n option log-health-checks\n timeout check 2m\n${sections.join("")}`,
  );
  const haproxy = spawn("haproxy", ["-db", "-f", file], { stdio: ["ignore", "ignore", "pipe"] });
  context.after(() => haproxy.kill("SIGKILL"));
  let output = "";
  haproxy.stderr.on("data", (text) => {
    output += text;
  });
  await until(() => output.match(/Health check .* succeeded/g)?.length === targets.length);

  for (const scheme of ["mqtt", "mqtts"]) {
    const options = { username: user, password, ca: read(caFile), reconnectPeriod: 0 };
    const device = await mqtt.connectAsync(`${scheme}://${mqttAt}`, options);
    context.after(() => device.end(true));
  }
  (await amqp.connect(`amqp://${encodeURIComponent(user)}:${encodeURIComponent(password)}@${amqpAt}`)).on(
    "error",
    () => {},
  );
  await using quire = await connect({ brokers: [grpcAt], tls: { caFile }, user, password });
  assert.equal((await quire.security.caller()).user, user);
  assert.equal((await fetch(`http://${httpAt}/healthz`)).status, 200);

  const listed = (await admin.connections().list()).items.filter((each) => each.user === user);
  assert.deepEqual([...new Set(listed.map(({ protocol }) => protocol))].sort(), ["amqp", "grpc", "mqtt"]);
  for (const { address } of listed) assert.match(address, /^127\.0\.0\.1:\d+$/);
  await until(() => (readFileSync(auditFile, "utf8").match(/"event":"login"/g)?.length ?? 0) >= 4);
  assert.ok(!readFileSync(auditFile, "utf8").includes(BALANCER));
  assert.ok(!JSON.stringify(cluster.logOf(1)).includes("refused a connection"), "the health checks cause no line");
});
