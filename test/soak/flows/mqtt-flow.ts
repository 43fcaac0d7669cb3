import { connect, type IClientOptions } from "mqtt";
import { splitAddress } from "../../../src/base/address.ts";
import { timing } from "../timing.ts";
import { type Flow, type FlowContext, openOrClose } from "./flow.ts";

const EXPIRY_SECONDS = timing.expiryMs / 1_000;
const NEVER_SECONDS = 2 ** 32 - 1;

/**
 * Persistent sessions with QoS 2, so no message may arrive twice. That needs the state in a client, which therefore
 * reconnects by itself. Each sender also has a will, and leaves a retained message that expires.
 */
export function mqttFlow({ addresses }: FlowContext): Flow {
  let senders = 0;
  function open(options: IClientOptions) {
    const client = connect({
      servers: addresses("mqtt").map(splitAddress),
      protocol: "mqtt",
      protocolVersion: 5,
      clean: false,
      resubscribe: false,
      reconnectPeriod: 200,
      reconnectOnConnackError: true,
      properties: { sessionExpiryInterval: EXPIRY_SECONDS },
      ...options,
    });
    // MQTT.js rejects a message that it gets while it repeats older ones. "connect" follows the repetitions.
    let isReady = false;
    client.on("connect", () => (isReady = true)).on("close", () => (isReady = false));
    // The client reconnects after an error.
    client.on("error", () => {});
    const ready = async (): Promise<void> => {
      if (!isReady) await new Promise((resolve) => client.once("connect", resolve));
    };
    const isIdle = (): boolean => isReady && Object.keys(client.outgoing).length === 0;
    return { client, ready, close: () => client.endAsync(!isIdle()) };
  }
  return {
    name: "mqtt",
    isOrdered: true,
    // The first receiver creates the session and its subscription.
    create: async () => {},
    async openSender({ topic, group }) {
      const clientId = `${group}-sender-${++senders}`;
      const will = { topic: `wills/${clientId}`, payload: Buffer.from("gone"), qos: 1 } as const;
      const { client, ready, close } = open({ clientId, will });
      await openOrClose(close, async () => {
        await ready();
        const properties = { messageExpiryInterval: EXPIRY_SECONDS };
        await client.publishAsync(`status/${clientId}`, "online", { qos: 1, retain: true, properties });
      });
      const send = (key: string, body: string) =>
        ready().then(() => client.publishAsync(`${topic}/${group}/${key}`, body, { qos: 2 }));
      return { send, close };
    },
    async openReceiver({ topic, group, copyOf }, receive) {
      const properties = { sessionExpiryInterval: copyOf === undefined ? EXPIRY_SECONDS : NEVER_SECONDS };
      const { client, ready, close } = open({ clientId: group, properties });
      client.on("message", (_, payload) => receive({ body: String(payload) }));
      await openOrClose(close, () =>
        ready().then(() => client.subscribeAsync(`${topic}/${copyOf ?? group}/+`, { qos: 2 })),
      );
      return { ended: new Promise(() => {}), close };
    },
    async remove({ kind, group }) {
      if (kind !== "owner") return;
      const { ready, close } = open({ clientId: group, clean: true, properties: {} });
      await ready().then(close);
    },
  };
}
