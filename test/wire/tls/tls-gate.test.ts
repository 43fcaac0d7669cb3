import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { connect } from "node:tls";
import { securityOf } from "../../../src/wire/tls/connection-security.ts";
import { type PortTls, TlsGate } from "../../../src/wire/tls/tls-gate.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { until } from "../../support/until.ts";
import { connectRaw, connectTls, foreign, materialOf, ours, pemOf, read } from "./tls-fixture.ts";

/** The header of a handshake record whose content never follows. */
const STALLED_HANDSHAKE = Buffer.from([0x16, 3, 1, 1, 0]);

/** Starts a server that echoes all bytes. */
async function serve(context: TestContext, options: Partial<PortTls> = {}) {
  const [clock, failures, admitted, arrived] = [new FakeClock(), [] as string[], [] as Socket[], [] as Socket[]];
  const source = { material: materialOf(ours.broker(1)) };
  const server = createServer((socket) => admitted.push(socket.on("error", () => {}).pipe(socket)));
  const onFailure = (_address: string, why: string): number => failures.push(why);
  const refusePlaintext = (socket: Socket): boolean => socket.write("use TLS");
  const gate = new TlsGate({
    audience: "clients",
    source,
    acceptsPlaintext: false,
    clock,
    onFailure,
    refusePlaintext,
    ...options,
  });
  gate.guard(server);
  server.on("connection", (socket) => arrived.push(socket));
  await once(server.listen(0, "127.0.0.1"), "listening");
  context.after(() => {
    gate.close();
    server.close();
  });
  const { port } = server.address() as AddressInfo;
  /** Resolves when the gate has read `bytes`. */
  const send = async (bytes: Buffer | string = ""): Promise<Socket> => {
    const index = arrived.length;
    const socket = connectRaw(context, port, bytes);
    await until(() => arrived[index]?.bytesRead === bytes.length);
    return socket;
  };
  /** Returns what the server knows about a new connection that presents `identity`. */
  const present = async (identity: object = {}) => {
    const socket = await connectTls(context, port, identity);
    assert.equal(await echo(socket), "hello");
    return securityOf(admitted.at(-1) as Socket, options.audience ?? "clients");
  };
  return { port, gate, clock, source, failures, admitted, send, present };
}

async function echo(socket: Socket): Promise<string> {
  socket.write("hello");
  return String((await once(socket, "data"))[0]);
}

test("only a valid certificate of a user, from the authority for users, names a user", async (context) => {
  const { present } = await serve(context);
  const { certificate } = await present(pemOf(ours.user("ada")));
  assert.equal(certificate?.user, "ada");
  assert.equal(Math.round((certificate.expiresMs - Date.now()) / 86_400_000), 365);
  assert.deepEqual(await present(), { isEncrypted: true, certificate: undefined });
  for (const [files, certificateProblem] of [
    [foreign.user("ada"), "no authority in tls.clientCaFile has issued the certificate"],
    [await ours.issue({ user: "ada", expiresInMs: -5_000 }), "the certificate or its authority has expired"],
    [ours.broker(2), "the certificate is that of a broker, and names no user"],
  ] as const) {
    assert.deepEqual(await present(pemOf(files)), { isEncrypted: true, certificate: undefined, certificateProblem });
  }
});

test("the authority for brokers does not vouch for users", async (context) => {
  const { present, source } = await serve(context);
  for (const clientCa of ["", read(foreign.caFile)]) {
    source.material = { ...source.material, clientCa };
    assert.equal((await present(pemOf(ours.user("ada")))).certificate, undefined);
  }
  assert.equal((await present(pemOf(foreign.user("ada")))).certificate?.user, "ada");
});

test("the port for brokers admits only certificates of this cluster's brokers, and says why it refuses others", async (context) => {
  const { port, present, source, failures, admitted } = await serve(context, { audience: "brokers" });
  source.material = {
    ...source.material,
    clientCa: read(foreign.caFile),
    deviceCas: [{ fleet: "sensors", ca: read(foreign.caFile) }],
  };
  const expired = await ours.issue({ broker: 2, expiresInMs: -5_000 });
  for (const identity of [{}, pemOf(ours.user("ada")), pemOf(foreign.broker(2)), pemOf(expired)]) {
    const socket = await connectTls(context, port, identity);
    await until(() => socket.resume().closed);
  }
  assert.deepEqual(failures, [
    "the other side presented no certificate",
    "the certificate is not that of a broker",
    "no authority in tls.caFile has issued the certificate",
    "the certificate or its authority has expired",
  ]);
  assert.equal(admitted.length, 0);
  assert.deepEqual(await present(pemOf(ours.broker(2))), { isEncrypted: true, certificate: undefined, nodeId: 2 });
});

test("new connections get a renewed certificate, and open ones continue", async (context) => {
  const { port, source } = await serve(context);
  const old = await connectTls(context, port);
  source.material = materialOf(await ours.issue({ broker: 1 }));
  assert.equal(
    (await connectTls(context, port)).getPeerX509Certificate()?.toString().trim(),
    source.material.cert.trim(),
  );
  assert.equal(await echo(old), "hello");
});

test("AES-128-GCM is chosen although the client prefers AES-256, and a session cannot be resumed", async (context) => {
  const { port } = await serve(context);
  for (const maxVersion of ["TLSv1.3", "TLSv1.2"] as const) {
    const socket = await connectTls(context, port, { maxVersion });
    assert.match(socket.getCipher().standardName, /AES_128_GCM/);
    await echo(socket);
    assert.equal(
      (await connectTls(context, port, { maxVersion, session: socket.getSession() })).isSessionReused(),
      false,
    );
  }
});

test("one port serves connections with and without TLS if it accepts both", async (context) => {
  const { port, present, admitted } = await serve(context, { acceptsPlaintext: true });
  assert.equal(await echo(connectRaw(context, port)), "hello");
  assert.equal(securityOf(admitted[0] as Socket, "clients").isEncrypted, false);
  assert.equal((await present()).isEncrypted, true);
});

test("silent connections, stalled handshakes and refused connections are closed in time, and established ones are not", async (context) => {
  const { port, clock, send, failures, admitted } = await serve(context);
  const established = await connectTls(context, port);
  await echo(established);
  const [silent, stalled, refused] = [await send(), await send(STALLED_HANDSHAKE), await send("GET /")];
  clock.advance(2_000);
  await until(() => refused.closed);
  assert.deepEqual([refused.bytesRead, silent.closed, stalled.closed], ["use TLS".length, false, false]);
  clock.advance(8_000);
  await until(() => silent.closed && stalled.closed);
  assert.deepEqual(failures, [
    "the connection does not use TLS, and tls.mode is require",
    "the handshake did not end within 10000 ms",
  ]);
  assert.equal(await echo(established), "hello");
  assert.deepEqual([admitted.length, clock.timers], [1, 0]);
});

test("connections that stall in any stage are limited in number, and do not keep an honest client out", async (context) => {
  const { gate, send, present } = await serve(context, { limits: { connectionsPerStage: 2 } });
  const stalled: Socket[] = [];
  for (const bytes of [STALLED_HANDSHAKE, "GET /", ""]) {
    const [first, second, third] = [await send(bytes), await send(bytes), await send(bytes)];
    await until(() => first.closed);
    assert.deepEqual([second.closed, third.closed], [false, false]);
    stalled.push(second, third);
  }
  await present();
  gate.close();
  await until(() => stalled.every((socket) => socket.closed));
});

test("the queue for handshakes is limited, and a client that leaves it frees its place", async (context) => {
  // No turn of the event loop comes for the pacer, so every handshake waits.
  const clock = Object.assign(new FakeClock(), { soon() {} });
  const { port, send, failures } = await serve(context, { clock, limits: { connectionsPerStage: 1 } });
  const waiting = await send(STALLED_HANDSHAKE);
  await assert.rejects(connectTls(context, port), { code: "ECONNRESET" });
  waiting.destroy();
  await until(() => clock.timers === 0);
  const talkative = await send(STALLED_HANDSHAKE);
  talkative.write(Buffer.alloc(40_000));
  await until(() => talkative.closed);
  assert.deepEqual(failures, [
    "1 connections wait for a handshake, which is the limit",
    "more than 32768 bytes arrived before the handshake",
  ]);
});

test("a handshake that fails is reported and leaves nothing behind", async (context) => {
  const { port, clock, failures } = await serve(context);
  const old = connect({
    host: "127.0.0.1",
    port,
    minVersion: "TLSv1",
    maxVersion: "TLSv1.1",
    ciphers: "DEFAULT@SECLEVEL=0",
  });
  await once(old, "error");
  await until(() => clock.timers === 0);
  assert.deepEqual(failures, ["the other side supports neither TLS 1.2 nor TLS 1.3"]);
});

test("the authority of a fleet vouches only for devices, whatever chain a client sends", async (context) => {
  const { present, source } = await serve(context);
  const sensors = { fleet: "sensors", ca: read(foreign.caFile) };
  source.material = { ...source.material, deviceCas: [sensors] };
  const { cert, key } = pemOf(foreign.user("ada"));
  const { certificate } = await present({ key, cert: cert + read(ours.caFile) });
  assert.deepEqual([certificate?.user, certificate?.role], ["device:sensors:ada", "device:sensors"]);
  assert.equal((await present(pemOf(ours.user("ada")))).certificate?.user, "ada");
  assert.match((await present(pemOf(await foreign.issue({ user: "any*" })))).certificateProblem ?? "", /common name/);
  source.material = { ...source.material, deviceCas: [sensors, { ...sensors, fleet: "valves" }] };
  assert.match((await present({ cert, key })).certificateProblem ?? "", /several fleets/);
});

test("the queue of a fleet has more room and time than a handshake", async (context) => {
  const { send, clock, failures } = await serve(context, {
    limits: { connectionsPerStage: 1, handshakeMs: 100, queue: { connections: 2, waitMs: 9_000 } },
  });
  const [first] = [await send(), await send()];
  clock.advance(1_000);
  const socket = connect({ socket: first, host: "127.0.0.1", ca: read(ours.caFile) });
  socket.on("error", () => {});
  assert.equal(await echo(socket), "hello");
  assert.deepEqual(failures, []);
  socket.destroy();
});
