import assert from "node:assert/strict";
import { test } from "node:test";
import { PROTOCOL_HEADER } from "../../../../../src/protocols/amqp/listener/codec/frames.ts";
import { fieldOf, textField } from "../../../../../src/protocols/amqp/model/field-table.ts";
import { encodeTable } from "../../../../../src/protocols/amqp/model/table-codec.ts";
import { credentialsInPassword } from "../../../../../src/server/security/logins/login-policy.ts";
import { connection, LoginFixture } from "../../../../server/security/logins/login-fixture.ts";
import { MockProvider, signingKey } from "../../../../server/security/logins/mock-provider.ts";
import { methodFrame } from "../../support/raw-client.ts";
import { kindsOf, ListenerScene, type SceneOptions } from "./listener-scene.ts";

const RULE = { principal: "user:ada", deny: false, operation: "describe", resource: "vhost", name: "/" } as const;

/** The user `ada` may enter `/`. */
async function secured(options: SceneOptions = {}) {
  const scene = await ListenerScene.start({ guards: {}, ...options });
  const { access } = scene.fixture.view;
  access.apply({ kind: "set-user", user: "ada" });
  access.apply({ kind: "change-rules", add: [RULE], remove: [] });
  return { scene, access, token: scene.fixture.createToken("ada") };
}

test("the broker names its product and capabilities, and takes any credentials if it has no logins", async () => {
  const scene = await ListenerScene.start();
  const client = scene.dial();
  const { serverProperties, mechanisms } = await scene.net.until(client.open({ user: "anyone", password: "anything" }));
  await scene.net.until(client.call(1, "channel.open"));
  assert.deepEqual([fieldOf(serverProperties, "product"), String(mechanisms)], [textField("Quire"), "PLAIN AMQPLAIN"]);
  assert.equal(fieldOf(serverProperties, "capabilities")?.type, "F");
  assert.equal(scene.port.connection.user, "anyone");
});

test("a client of another protocol gets the right header, and the end of the socket", async () => {
  const scene = await ListenerScene.start();
  for (const header of ["AMQP\x00\x01\x00\x00", "GET / HTTP/1.1\r\n\r\n"]) {
    const socket = scene.net.client.ports.connectSocket("server:5672");
    socket.write(header);
    assert.deepEqual(Buffer.concat(await scene.net.until(socket.toArray())), PROTOCOL_HEADER);
  }
  await scene.settle();
  assert.deepEqual([scene.closes("unsupported"), scene.connections], [2, 0]);
});

test("a client may send its whole handshake and a publish without waiting, and leave", async () => {
  const scene = await ListenerScene.start();
  const client = scene.dial();
  const login = methodFrame(0, "connection.start-ok", { mechanism: "PLAIN", response: Buffer.from("\0guest\0guest") });
  client.write(
    PROTOCOL_HEADER,
    login,
    methodFrame(0, "connection.tune-ok"),
    methodFrame(0, "connection.open", { vhost: "/" }),
    methodFrame(1, "channel.open"),
  );
  client.publish(1, "", { routingKey: "a" });
  client.socket.end();
  await scene.settle();
  assert.deepEqual([scene.events, scene.connections], [["1 publish a", "1 close", "exclusive queues end"], 0]);
});

test("a missing virtual host, limits beyond the offer and an unknown mechanism are refused with RabbitMQ's codes", async () => {
  const scene = await ListenerScene.start();
  assert.equal(await scene.refusalOf(scene.dial().open({ vhost: "shop" })), "530 NOT_ALLOWED - vhost shop not found");
  assert.match(await scene.refusalOf(scene.dial().open({ frameMax: 4_095 })), /^530 .* frame_max = 4095/);
  assert.match(await scene.refusalOf(scene.dial().open({ channelMax: 2_048 })), /^530 .* channel_max = 2048/);
  assert.match(await scene.refusalOf(scene.dial().open({ login: { mechanism: "GSSAPI" } })), /^503 /);
});

test("channel_max limits the open channels, whatever their numbers are", async () => {
  const scene = await ListenerScene.start();
  const client = scene.dial();
  const opening = async () => {
    await client.open({ channelMax: 2 });
    for (const channel of [9, 65_535, 1]) await client.call(channel, "channel.open");
  };
  assert.match(await scene.refusalOf(opening()), /^530 .* has 2 channels/);
});

test("nothing but the handshake is served before the login", async () => {
  const { scene } = await secured();
  for (const [frame, code] of [
    [methodFrame(1, "channel.open"), /^505 /],
    [methodFrame(0, "connection.open", { vhost: "/" }), /^504 /],
  ] as const) {
    const client = scene.dial();
    client.write(PROTOCOL_HEADER, frame);
    assert.match(await scene.refusalOf(client.next(0, "connection.open-ok")), code);
  }
});

test("a token logs in through PLAIN and AMQPLAIN, and the list of connections has the client's name", async () => {
  const { scene, token } = await secured();
  await scene.connect({ user: "", password: token.secret });
  const response = encodeTable([
    ["LOGIN", textField("x")],
    ["PASSWORD", textField(token.secret)],
  ]);
  await scene.connect({
    login: { mechanism: "AMQPLAIN", response, clientProperties: [["connection_name", textField("billing")]] },
  });
  assert.deepEqual(
    scene.ports.map(({ connection }) => connection.user),
    ["ada", "ada"],
  );
  assert.equal(scene.port.publishCall().caller.clientId, "billing");
});

test("a JWT in the password is recognized by its form", () => {
  assert.deepEqual(
    ["eyJh.eyJz.c2ln", "eyes.only"].map((password) => credentialsInPassword("ada", password).kind),
    ["jwt", "password"],
  );
});

test("a refused login gets 403 if the client has the capability, and otherwise only the end of the socket", async () => {
  const { scene, token } = await secured();
  const password = token.secret.replace(/.$/, (last) => (last === "0" ? "1" : "0"));
  assert.match(
    await scene.refusalOf(scene.dial().open({ password })),
    /^403 ACCESS_REFUSED - Login was refused using authentication mechanism PLAIN/,
  );
  assert.match(await scene.refusalOf(scene.dial().open({ password, capabilities: [] })), /^0 /);
  assert.match(
    await scene.refusalOf(scene.dial().open({ login: { mechanism: "EXTERNAL" } })),
    /^403 .* requires a login/,
  );
  assert.equal(scene.closes("login"), 3);
});

test("guest is anonymous if logins are optional, even without TLS", async () => {
  const { scene, token } = await secured({ guards: { isRequired: false, allowPlaintext: false } });
  await scene.connect();
  assert.deepEqual([scene.port.connection.user, scene.port.publishCall().caller.principal], ["guest", undefined]);
  assert.match(await scene.refusalOf(scene.dial().open({ password: token.secret })), /^403 .* amqps/);
});

test("a client that needs TLS for its password is refused before it sends it", async () => {
  const { scene } = await secured({ guards: { allowPlaintext: false } });
  const client = scene.dial();
  assert.match(await scene.refusalOf(client.open()), /^403 .* amqps/);
  assert.equal(client.socket.bytesWritten, PROTOCOL_HEADER.length);
});

test("EXTERNAL is offered to a client with a certificate, and logs in its user", async () => {
  const { scene } = await secured({
    security: { isEncrypted: true, certificate: { user: "ada", expiresMs: Number.MAX_SAFE_INTEGER } },
  });
  const client = scene.dial();
  const { mechanisms } = await scene.net.until(client.open({ login: { mechanism: "EXTERNAL" } }));
  await scene.net.until(client.call(1, "channel.open"));
  assert.deepEqual([String(mechanisms), scene.port.connection.user], ["PLAIN AMQPLAIN EXTERNAL", "ada"]);
});

test("a virtual host needs a permission, whose withdrawal closes the connection", async () => {
  const { scene, access, token } = await secured();
  assert.match(
    await scene.refusalOf(scene.dial().open({ password: token.secret, vhost: "missing" })),
    /^530 .* access to vhost 'missing' refused for user 'ada'/,
  );
  const client = await scene.connect({ password: token.secret });
  access.apply({ kind: "change-rules", add: [], remove: [RULE] });
  assert.match(await scene.refusalOf(client.next(1, "basic.deliver")), /^530 .* access to vhost '\/' refused/);
});

test("a connection ends with its token, unless the client has updated its secret", async () => {
  const { scene } = await secured();
  const expiring = scene.fixture.createToken("ada", 3_000).secret;
  const [idle, updating] = [await scene.connect({ password: expiring }), await scene.connect({ password: expiring })];
  await scene.net.until(
    updating.call(0, "connection.update-secret", { newSecret: Buffer.from(scene.fixture.createToken("ada").secret) }),
  );
  assert.match(await scene.refusalOf(idle.next(1, "basic.deliver")), /^320 .* expired/);
  assert.deepEqual(kindsOf(updating), []);
  scene.fixture.view.access.apply({ kind: "set-user", user: "bob" });
  const newSecret = Buffer.from(scene.fixture.createToken("bob").secret);
  assert.match(
    await scene.refusalOf(updating.call(0, "connection.update-secret", { newSecret })),
    /^530 .* cannot change/,
  );
});

test("a deleted virtual host closes its connections with 320", async () => {
  const scene = await ListenerScene.start();
  const client = await scene.connect();
  scene.vhosts.clear();
  assert.equal(await scene.refusalOf(client.next(1, "basic.deliver")), "320 CONNECTION_FORCED - vhost '/' is deleted");
});

test("a virtual host that is created again at once keeps no connection, and other hosts keep theirs", async () => {
  const scene = await ListenerScene.start();
  scene.vhosts.add("shop");
  const [client, other] = [await scene.connect({ vhost: "shop" }), await scene.connect()];
  scene.vhosts.delete("shop");
  scene.changed([{ kind: "vhost", vhost: "shop" }]);
  scene.vhosts.add("shop");
  assert.equal(
    await scene.refusalOf(client.next(1, "basic.deliver")),
    "320 CONNECTION_FORCED - vhost 'shop' is deleted",
  );
  assert.deepEqual(kindsOf(other), []);
});

test("a JWT in the password logs in with its roles, and an update with other roles closes the connection", async (context) => {
  const key = await signingKey("key");
  const provider = await MockProvider.start(key);
  context.after(() => provider.close());
  const { logins, clock } = new LoginFixture({ issuer: provider.issuer });
  const jwtOf = (groups: string[], hours: number) =>
    key.sign({ iss: provider.issuer, aud: "quire", sub: "ann", groups, exp: clock.wallMs() / 1_000 + 3_600 * hours });
  const [first, later, other] = await Promise.all([jwtOf(["shop"], 1), jwtOf(["shop"], 2), jwtOf([], 1)]);
  // The simulated network does not wait for real work, so the signatures are verified in advance.
  for (const secret of [first, later, other])
    await logins.logIn({ kind: "jwt", secret }, connection("10.0.0.1:1"), new AbortController().signal);
  const { scene, access } = await secured({ guards: { logins } });
  access.apply({ kind: "change-rules", add: [{ ...RULE, principal: "role:oidc:shop" }], remove: [] });
  const client = await scene.connect({ user: "", password: first });
  assert.equal(scene.port.connection.user, "oidc:ann");
  assert.match(await scene.refusalOf(scene.dial().open({ password: other })), /^530 .* refused for user 'oidc:ann'/);
  await scene.net.until(client.call(0, "connection.update-secret", { newSecret: Buffer.from(later) }));
  assert.match(
    await scene.refusalOf(client.call(0, "connection.update-secret", { newSecret: Buffer.from(other) })),
    /^320 .* other roles/,
  );
});
