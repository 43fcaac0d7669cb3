/** An MQTT topic behind a denial, and the ways of devices and of the console. */
import { mqttRoutes } from "../../../../src/protocols/mqtt/tools/mqtt-routes.ts";
import { type Data, NO_NAMES, type Trial, type Way } from "../../../simulation/run/permissions/repertoire.ts";
import { rulesFeature } from "../../../simulation/run/permissions/rules-feature.ts";
import { socketOf, type Visitor } from "../../../simulation/run/permissions/visitor.ts";
import { type ConnectOptions, RawClient } from "../support/raw-client.ts";
import { prepareMqtt } from "./prepare-mqtt.ts";

export const GUARDED = { filter: "guarded/#", topic: "guarded", partitions: 1 };
const PORT = 1883;
const READ = "read mqtt MQTT";
const WRITE = "write mqtt MQTT";
/** Needed only with `mqtt.exchange`, which another feature may set. */
const CROSS = "write exchange /:amq.topic";

/** Returns an MQTT topic whose marks are retained. */
export function mqttTopicOf(trial: Trial): Data {
  const mqtt = `guarded/${trial.name}/door`;
  const plant = async (mark: string): Promise<void> => {
    const client = new RawClient(socketOf(trial, PORT));
    await client.connect();
    const code = await client.publish(mqtt, mark, { retain: true });
    if (code >= 0x80) throw new Error(`the mark is refused with ${code}`);
    await client.disconnect();
  };
  return { ...NO_NAMES, mqtt, topic: GUARDED.topic, guards: ["mqtt MQTT", "topic TOPIC"], plant };
}

async function connect(user: Visitor, options: ConnectOptions = {}): Promise<RawClient> {
  const client = new RawClient(socketOf(user.trial, PORT));
  client.onPacket = (packet) => {
    if (packet.cmd !== "publish") return false;
    user.see(packet.payload);
    if (packet.qos === 1) client.send({ cmd: "puback", messageId: packet.messageId ?? 0 });
    return true;
  };
  await client.connect({ username: user.name, password: Buffer.from(user.credentials.secret), ...options });
  return client;
}

const keptClient = (user: Visitor): Promise<RawClient> => user.keep("mqtt", () => connect(user));

/** The session ends soon, because the MQTT workload checks that none is left. */
const sessionOf = ({ name }: Visitor): ConnectOptions => ({
  clientId: name,
  clean: false,
  properties: { sessionExpiryInterval: 10 },
});

const ways: Readonly<Record<string, Way>> = {
  "subscribe to a wider filter": {
    doors: ["mqtt read"],
    needs: [READ],
    open: async (user) => (await connect(user)).subscribe(`guarded/${user.trial.name}/#`),
  },
  "subscribe in a shared group": {
    doors: ["mqtt read"],
    needs: [READ],
    uses: ["read group OWN"],
    open: async (user, { mqtt }) => (await connect(user)).subscribe(`$share/${user.name}/${mqtt}`),
  },
  "resume a session": {
    doors: ["mqtt read"],
    needs: [READ],
    async open(user, { mqtt }) {
      const client = await connect(user, sessionOf(user));
      await client.subscribe(mqtt);
      await client.disconnect();
    },
    act: async (user) => void (await connect(user, sessionOf(user))),
  },
  "subscribe to a retained message": {
    doors: ["retained read"],
    needs: [READ],
    open: keptClient,
    act: async (user) => (await keptClient(user)).subscribe(`+/${user.trial.name}/+`),
  },
  "show a retained message in the console": {
    doors: ["retained read"],
    needs: [READ, "describe cluster"],
    act: (user, { mqtt }) => user.console(mqttRoutes, `/mqtt/message?name=${mqtt}`),
  },
  "publish with MQTT": {
    doors: ["mqtt written"],
    needs: [WRITE],
    uses: [CROSS],
    open: keptClient,
    async act(user, { mqtt }) {
      const { random } = user.trial.life;
      const options = { qos: random.pick([0, 1, 2] as const) ?? 0, retain: random.oneIn(2) };
      return await (await keptClient(user)).publish(mqtt, user.mark, options);
    },
  },
  "leave a will": {
    doors: ["mqtt written"],
    needs: [WRITE],
    uses: [CROSS],
    act: async (user, { mqtt }) =>
      (await connect(user, { will: { topic: mqtt, payload: Buffer.from(user.mark), qos: 1, retain: false } })).close(),
  },
};

export const mqttRules = rulesFeature(
  "mqtt rules",
  {
    async prepare({ quire, stage }) {
      await quire.topic(GUARDED.topic).create({ partitions: GUARDED.partitions, ifNotExists: true });
      await prepareMqtt(stage.brokers, GUARDED, 2);
    },
    scenes: {
      "an MQTT topic": {
        doors: ["mqtt read", "retained read", "mqtt written"],
        create: async (trial) => mqttTopicOf(trial),
      },
    },
    ways,
  },
  { listeners: ["mqtt"] },
);
