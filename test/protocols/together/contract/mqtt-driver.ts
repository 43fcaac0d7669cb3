/** The name of the topic is also an MQTT name, which is mapped to it. */
import assert from "node:assert/strict";
import { connect } from "node:tls";
import { splitAddress } from "../../../../src/base/address.ts";
import { Code } from "../../../../src/protocols/mqtt/listener/reason-codes.ts";
import { Closed, RawClient } from "../../mqtt/support/raw-client.ts";
import { type Driver, Refusal, type RefusalKind, type Subscription } from "./driver.ts";

type Kinds = Readonly<Record<number, RefusalKind>>;

const OF_CONNECTIONS: Kinds = {
  [Code.badCredentials]: "unauthenticated",
  [Code.notAuthorized]: "unauthenticated",
  [Code.unavailable]: "unavailable",
  [Code.busy]: "unavailable",
  [Code.shuttingDown]: "unavailable",
  [Code.tooLarge]: "too-large",
};
const OF_REQUESTS: Kinds = {
  [Code.unspecified]: "denied",
  [Code.notAuthorized]: "denied",
  [Code.quotaExceeded]: "too-large",
};

function refuse(thrown: unknown): never {
  if (!(thrown instanceof Closed)) throw thrown;
  throw new Refusal(
    thrown.code === undefined ? "closed" : (OF_CONNECTIONS[thrown.code] ?? assert.fail(thrown)),
    thrown.message,
  );
}

function check(code: number): void {
  if (code >= 0x80)
    throw new Refusal(OF_REQUESTS[code] ?? assert.fail(`reason code ${code}`), "the request is refused");
}

export const mqttDriver: Driver = {
  name: "MQTT",
  protocol: "mqtt",
  needsLeader: false,
  objects: {
    permissionOf: (operation, name) => (operation === "describe" ? undefined : { resource: "mqtt", name }),
    create: async ({ admin, topic }) => void (await admin.mqtt().map(topic, topic)),
  },
  async connect({ address, ca, credentials, topic }) {
    const client = new RawClient(connect({ ...splitAddress(address), ca }));
    const login =
      credentials && ("token" in credentials ? { user: "token", password: credentials.token } : credentials);
    await client.connect(login && { username: login.user, password: Buffer.from(login.password) }).catch(refuse);
    // The broker's default window is large enough for a greedy client.
    async function subscribe(): Promise<Subscription> {
      await client.subscribe(topic).then(check, refuse);
      return {
        next: () => client.receive().then(({ payload }) => String(payload), refuse),
        finish: () => client.disconnect(),
      };
    }
    return {
      write: (value) => client.publish(topic, value).then(check, refuse),
      subscribe,
      subscribeGreedily: subscribe,
      close: () => client.close(),
    };
  },
};
