import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { IPublishPacket, Packet } from "mqtt-packet";
import type { Qos } from "../../../../../src/protocols/mqtt/model/message.ts";
import { MqttScenario } from "../../support/mqtt-scenario.ts";
import type { ConnectOptions, RawClient } from "../../support/raw-client.ts";
import { citedIds } from "./statements.ts";

/** In simulated time, a healthy cluster has done all that a packet causes by then. */
const SETTLE_MS = 300;
const CLAIM_MS_MAX = 120_000;

export const EVERY_QOS = [0, 1, 2] as const;
/** The rules allow all other names. */
export const DENIED = "denied";

export const guestRule = (name: string, deny = false) =>
  ({ principal: "user:guest", deny, operation: "all", resource: "mqtt", name }) as const;

/**
 * Describes a message as `PAYLOAD q1 dup retain`, and another packet as `puback ID 0xCODE`, without the code of a plain
 * success.
 */
export function summary(packet: Packet): string {
  if (packet.cmd === "publish")
    return `${packet.payload} q${packet.qos}${packet.dup ? " dup" : ""}${packet.retain ? " retain" : ""}`;
  const { reasonCode, returnCode, granted } = packet as {
    reasonCode?: number;
    returnCode?: number;
    granted?: number[];
  };
  const code = reasonCode ?? returnCode;
  const codes = (granted ?? (code ? [code] : [])).map((each) => `0x${each.toString(16)}`);
  return [packet.cmd, packet.messageId ?? [], codes].flat().join(" ");
}

/** One run of a claim, with one version and one kind of session, and with names and client ids of its own. */
export class Stage {
  readonly mqtt: MqttScenario;
  readonly version: 4 | 5;
  readonly isPersistent: boolean;
  /** A name of one level. */
  readonly name: string;
  readonly #clients: RawClient[] = [];

  constructor(mqtt: MqttScenario, version: 4 | 5, isPersistent: boolean, name: string) {
    this.mqtt = mqtt;
    this.version = version;
    this.isPersistent = isPersistent;
    this.name = name;
  }

  socket(nodeId = 1, version = this.version): RawClient {
    const client = this.mqtt.socket(nodeId, version);
    this.#clients.push(client);
    return client;
  }

  /** Connections with the same role have the same client id. */
  async connect(role: string, nodeId: number, options: ConnectOptions = {}): Promise<RawClient> {
    const client = this.socket(nodeId);
    const properties = { sessionExpiryInterval: this.isPersistent ? 3_600 : 0, ...options.properties };
    await client.connect({ clientId: `${this.name}${role}`, clean: !this.isPersistent, ...options, properties });
    return client;
  }

  /**
   * Connects the role `pub` to broker 1, and `sub` to broker 2. With a QoS, `sub` subscribes to `name` and all names
   * below it.
   */
  async pair(qos?: Qos, options: ConnectOptions = {}): Promise<{ pub: RawClient; sub: RawClient }> {
    const [pub, sub] = [await this.connect("pub", 1), await this.connect("sub", 2, options)];
    if (qos !== undefined) assert.equal(await sub.subscribe(`${this.name}/#`, { qos }), qos);
    return { pub, sub };
  }

  sleep(ms = SETTLE_MS): Promise<void> {
    return this.mqtt.scenario.sleep(ms);
  }

  /**
   * Asserts all that arrives, including the `end` of the connection, and acknowledges nothing. Returns the packet ids.
   */
  async sees(client: RawClient, ...expected: string[]): Promise<number[]> {
    await this.sleep();
    const packets = client.received.splice(0);
    assert.deepEqual([...packets.map(summary), ...(client.hasEnded ? ["end"] : [])], expected);
    return packets.map(({ messageId = 0 }) => messageId);
  }

  /** Asserts that the broker ends the connection, with this reason code in MQTT 5. */
  async ends(client: RawClient, code: number, last: "connack" | "disconnect" = "disconnect"): Promise<void> {
    await this.sees(client, ...(this.version === 5 ? [`${last} 0x${code.toString(16)}`] : []), "end");
  }

  /** Completes the exchanges of messages until no more arrive. */
  async messages(client: RawClient): Promise<IPublishPacket[]> {
    const messages: IPublishPacket[] = [];
    const hasMore = (): boolean => client.received.some(({ cmd }) => cmd === "publish");
    for (await this.sleep(); hasMore(); await this.sleep()) while (hasMore()) messages.push(await client.receive());
    assert.deepEqual([client.received.map(summary), client.hasEnded], [[], false]);
    return messages;
  }

  /** Like `messages`, and asserts them in any order, because the standards order only those of one name and QoS. */
  async gets(client: RawClient, ...expected: string[]): Promise<IPublishPacket[]> {
    const messages = await this.messages(client);
    assert.deepEqual(messages.map(summary).sort(), expected.sort());
    return messages;
  }

  async play(script: Script): Promise<void> {
    try {
      await script(this);
    } catch (cause) {
      throw new Error(
        `protocol level ${this.version}, ${this.isPersistent ? "persistent" : "transient"} sessions: ${(cause as Error).stack}`,
      );
    } finally {
      for (const client of this.#clients) client.close();
    }
  }
}

type Script = (stage: Stage) => Promise<void>;

/**
 * Starts three brokers for the calling file. `claim(citations)(title, script)` declares a test that runs for each cited
 * version and for both kinds of session, all at the same time. `persistentClaim` leaves out the sessions that end with
 * their connection.
 */
export function sharedStage() {
  let shared: MqttScenario | undefined;
  let stages = 0;
  const prepare = async (mqtt: MqttScenario): Promise<void> => {
    // The hiccups of ordinary simulated disks could add up to SETTLE_MS.
    for (const { disk } of mqtt.scenario.brokers) disk.speed.slowness = 0.1;
    const add = [
      guestRule("#"),
      guestRule("$app/#"),
      guestRule(DENIED, true),
      { ...guestRule("*"), resource: "group" } as const,
    ];
    await mqtt.client.quire.security.changeRules({ add });
    for (const nodeId of [1, 2, 3]) await (await mqtt.raw(nodeId)).publish("ready", "");
    await mqtt.scenario.sleep(3_000);
    shared = mqtt;
  };
  before(() => MqttScenario.run(prepare, { flags: { "mqtt-anonymous-user": "guest" } }));
  after(() => {
    shared = undefined;
  });

  const declare = (kinds: readonly boolean[]) => (citations: string) => (title: string, script: Script) => {
    void test(`${title} (${citedIds(citations).join(" ")})`, async () => {
      const mqtt = shared ?? assert.fail("the cluster has started");
      const { world } = mqtt.scenario;
      const versions = ([4, 5] as const).filter((version) => citations.includes(version === 4 ? "v3" : "v5"));
      const all = versions.flatMap((version) =>
        kinds.map((isPersistent) => new Stage(mqtt, version, isPersistent, `n${++stages}`)),
      );
      const outcomes: unknown[] = [];
      const ended = (outcome: unknown): number => outcomes.push(outcome);
      for (const stage of all) world.after(0, "script", () => void stage.play(script).then(ended, ended));
      for (const endMs = world.nowMs + CLAIM_MS_MAX; outcomes.length < all.length && world.nowMs < endMs;)
        await world.run(world.nowMs + SETTLE_MS);
      for (const outcome of outcomes) if (outcome !== undefined) throw outcome;
      assert.equal(outcomes.length, all.length, "every run ends");
    });
  };
  return { claim: declare([false, true]), persistentClaim: declare([true]) };
}
