import type { Duplex } from "node:stream";
import { DEFAULT_MQTT_TOPIC } from "../../../../src/protocols/mqtt/model/mapping.ts";
import { MqttHeader } from "../../../../src/protocols/mqtt/model/message-record.ts";
import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import type { ClientLife, SocketLife } from "../../../simulation/run/sim-client.ts";
import { Closed, RawClient } from "../support/raw-client.ts";
import type { MessageLedger } from "./message-ledger.ts";

/** Outside `ALL_NAMES`. */
const NAME = "state/box";
const CLIENT_ID = /^boot-(\d+)$/;
const PATIENCE_MS = 6_000;
const EXPIRY_SECONDS = 3;

/** A device that has a new client id after each boot, always the same will, and says "online" on its MQTT topic. */
export class RebootingDevice {
  readonly #ledger: MessageLedger;
  /** The boots that have had a CONNACK. A CONNECT that was given up can reach its broker at any time. */
  readonly #accepted = new Set<number>();
  #boots = 0;
  isChecked = false;
  /** Brokers order the boots by cluster time, which differs between them for a while after a clock has changed. */
  areBootsOrdered = true;

  constructor(ledger: MessageLedger) {
    this.#ledger = ledger;
  }

  /** Uses one connection for a while. Mostly it stays half-open, until the broker misses the keep-alive. */
  async boot(socket: Duplex, { pause }: Pick<SocketLife, "pause">, random: RandomStream): Promise<void> {
    const [client, boot] = [new RawClient(socket), ++this.#boots];
    const isDelayed = random.oneIn(3);
    const announce = async (): Promise<void> => {
      await client.connect({
        clientId: `boot-${boot}`,
        keepalive: 2,
        properties: { sessionExpiryInterval: isDelayed ? EXPIRY_SECONDS : 0 },
        will: { topic: NAME, payload: "offline", qos: 1, properties: { willDelayInterval: isDelayed ? 2 : 0 } },
      });
      if (boot === this.#boots) this.#accepted.add(boot);
      await client.publish(NAME, "online", { qos: random.oneIn(2) ? 1 : 2 });
    };
    const announced = announce().catch((thrown: unknown) => {
      if (!(thrown instanceof Closed)) throw thrown;
    });
    await Promise.race([announced, pause(PATIENCE_MS)]);
    await pause(random.between(100, 1_500));
    if (random.oneIn(3)) client.close();
  }

  /** Checks the order of its records in the log. @throws QuireError */
  async check(quire: ClientLife["quire"]): Promise<void> {
    let online = 0;
    for await (const record of quire.topic(DEFAULT_MQTT_TOPIC).read({ to: "latest" })) {
      const clientId = String(record.headers.find(({ key }) => key === MqttHeader.clientId)?.value);
      const [boot, payload] = [Number(CLIENT_ID.exec(clientId)?.[1]), Buffer.from(record.valueBytes ?? []).toString()];
      if (Number.isNaN(boot)) continue;
      this.#ledger.count(`states "${payload}" of a rebooting device`);
      if (payload === "online") online = Math.max(online, boot);
      else if (this.areBootsOrdered && boot < online && this.#accepted.has(boot))
        this.#ledger.complain("no will follows the online of a later connection", `${clientId} after boot-${online}`);
    }
    this.isChecked = true;
  }
}
