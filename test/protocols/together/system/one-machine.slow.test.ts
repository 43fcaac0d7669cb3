import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect as connectHttp2 } from "node:http2";
import { connect as connectTcp } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import amqp from "amqplib";
import mqtt from "mqtt";
import { connect } from "quiremq";
import { askLocal } from "../../../../src/console/server/ask-local.ts";
import { BrokerProcess } from "../../../../src/tools/local-cluster/broker-process.ts";
import { freePorts } from "../../../../src/tools/local-cluster/free-ports.ts";
import { makeCertificates } from "../../../support/certificates.ts";
import { pidsOf } from "../../../support/pids-of.ts";
import { until } from "../../../support/until.ts";

test("one broker becomes two behind one certificate, one port for each protocol, one quota and one target", async (context) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-one-machine-"));
  const [first = 0] = await freePorts(10);
  const at = (offset: number): string => `127.0.0.1:${first + offset}`;
  const certificates = await makeCertificates(folder, { brokers: [1], coversMachine: true });
  const ca = readFileSync(certificates.caFile);
  const dataFolder = join(folder, "data");
  const settings = {
    dataFolder,
    listen: at(0),
    peerListen: at(2),
    http: { listen: at(4) },
    amqp: { listen: at(6) },
    mqtt: { listen: at(7) },
    rocketmq: { listen: at(8), remotingListen: at(9) },
    tls: { ...certificates.broker(1), caFile: certificates.caFile, mode: "prefer" },
  };
  writeFileSync(join(folder, "quire.json"), JSON.stringify(settings));
  const flags = ["--config", join(folder, "quire.json")];
  const machine = new BrokerProcess({ nodeId: 1, address: at(0), flags, logFile: join(folder, "log") });
  const closers: (() => unknown)[] = [];
  const closeClients = () => Promise.allSettled(closers.splice(0).map(async (close) => close()));
  context.after(async () => {
    await closeClients();
    await machine.stop();
    rmSync(folder, { recursive: true });
  });
  const openAmqp = async (url: string) => {
    const connection = await amqp.connect(url, { ca: [ca] });
    closers.push(() => connection.close());
    return connection.on("error", () => undefined);
  };
  const openMqtt = async () => {
    const client = await mqtt.connectAsync(`mqtt://${at(7)}`, { reconnectPeriod: 0 });
    closers.push(() => client.endAsync(true));
  };
  const ask = (path: string) => askLocal({ url: `https://${at(4)}/machine/${path}`, ca, timeoutMs: 60_000 });
  const valuesOf = async (series: RegExp): Promise<string> =>
    (await ask("metrics")).body
      .split("\n")
      .filter((line) => series.test(line))
      .map((line) => line.split(" ").at(-1))
      .join(" ");
  const untilComplete = () => until(async () => (await ask("completez")).status === 200);
  const untilBothServe = async (): Promise<void> => {
    await untilComplete();
    await until(async () => {
      await Promise.allSettled([openMqtt(), openMqtt()]);
      const connections = await valuesOf(/^quire_connections\{.*"mqtt"/);
      await closeClients();
      return connections === "1 1";
    });
  };

  await machine.start();
  await untilComplete();
  const before = await (await openAmqp(`amqp://${at(6)}`)).createConfirmChannel();
  await before.assertQueue("orders", { durable: true });
  before.sendToQueue("orders", Buffer.from("from one process"), { persistent: true });
  await before.waitForConfirms();
  await closeClients();
  await machine.stop();

  // The stored number makes the test independent of the size of this machine.
  writeFileSync(join(dataFolder, "processes"), "2\n");
  await machine.start(["--processes", "auto"]);
  await untilBothServe();
  for (const scheme of ["amqp", "amqp", "amqps", "amqps"]) {
    const channel = await (await openAmqp(`${scheme}://${at(6)}`)).createChannel();
    await until(async () => (await channel.checkQueue("orders")).messageCount === 1);
    const session = connectHttp2(`http://${at(8)}`).on("error", () => undefined);
    const socket = connectTcp(first + 9, "127.0.0.1").on("error", () => undefined);
    closers.push(
      () => session.destroy(),
      () => socket.destroy(),
    );
    // The start of a frame, by which the port sees that this connection has no TLS.
    socket.write(Buffer.from("00000040000000207b", "hex"));
    await once(session, "remoteSettings");
  }
  await until(async () => (await valuesOf(/^quire_connections\{.*"(amqp|rocketmq|remoting)"/)) === "2 2 2 2 2 2");
  await closeClients();

  const quire = await connect({ brokers: [at(0)] });
  closers.push(() => quire.close());
  await quire.security.setQuota({ clientId: "*", connections: 2 });
  const openAsApp = () => amqp.connect(`amqp://${at(6)}`, { clientProperties: { connection_name: "app" } });
  for (let opened = 0; opened < 2; opened++) {
    const connection = (await openAsApp()).on("error", () => undefined);
    closers.push(() => connection.close());
  }
  // Each broker has one of them, which is below the limit.
  await until(() =>
    openAsApp().then(
      (third) => third.close().then(() => false),
      () => true,
    ),
  );
  await closeClients();

  const [further = 0] = pidsOf(machine, 1001);
  process.kill(further, "SIGKILL");
  await until(async () => (await valuesOf(/^up\{/)) === "0");
  assert.match((await ask("completez")).body, /broker 1001: /);
  await untilBothServe();
  assert.equal(pidsOf(machine, 1).length, 1);
  assert.equal(await machine.stop(), true);
});
