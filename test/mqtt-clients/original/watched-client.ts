import { connect } from "node:net";
import type { IPublishPacket, Packet } from "mqtt-packet";
import { splitAddress } from "../../../src/base/address.ts";
import { Closed, RawClient } from "../../protocols/mqtt/support/raw-client.ts";
import { type Observations, tagOf } from "./observations.ts";
import type { Connect, Held } from "./step.ts";

const SYNC_ID = 65_000;

export function ignoreClosed(error: unknown): void {
  if (!(error instanceof Closed)) throw error;
}

/** A connection that notes every packet, and answers deliveries unless it holds them. */
export class WatchedClient {
  readonly raw: RawClient;
  /** The tags of the session's unfinished deliveries, by packet id. */
  readonly unfinished: Map<number, string>;
  /** Resolves when the end of the connection has been noted. */
  readonly closed: Promise<unknown>;
  holds: Held | undefined;
  isWatched = true;
  /** Whether it has acknowledged something since the last `sync`. */
  isAhead = false;
  readonly #step: Omit<Connect, "kind">;
  readonly #observations: Observations;
  readonly #held: Packet[] = [];
  readonly #aliases = new Map<number, string>();

  constructor(address: string, step: Omit<Connect, "kind">, observations: Observations, former?: WatchedClient) {
    this.raw = new RawClient(connect({ ...splitAddress(address), noDelay: true }), step.version === 5 ? 5 : 4);
    this.unfinished = new Map(step.options?.clean === false ? former?.unfinished : []);
    this.holds = step.holds;
    this.#step = step;
    this.#observations = observations;
    this.raw.onPacket = (packet) => this.#note(packet);
    this.raw.onEmptySuback = () => void this.#note({ cmd: "suback", granted: [] });
    this.raw.socket.once("close", () => this.isWatched && observations.addPacket(step.role, { cmd: "end" }));
    this.closed = new Promise((resolve) => this.raw.socket.once("close", resolve));
  }

  get heldCount(): number {
    return this.#held.length;
  }

  acknowledge(count = this.#held.length): void {
    for (const packet of this.#held.splice(0, count)) this.#answer(packet);
  }

  /** Resolves when the broker has handled all earlier packets. Unlike PINGREQ, UNSUBSCRIBE also waits for QoS 0. */
  async sync(): Promise<void> {
    this.isAhead = false;
    this.raw.send({ cmd: "unsubscribe", messageId: SYNC_ID, unsubscriptions: ["sync"] });
    await this.raw.next("unsuback", SYNC_ID).catch(ignoreClosed);
    if (this.raw.hasEnded) await this.closed;
  }

  discard(): void {
    this.isWatched = false;
    this.raw.close();
  }

  #note(packet: Packet): boolean {
    if (!this.isWatched || (packet.cmd === "unsuback" && packet.messageId === SYNC_ID)) return false;
    const { role, group, options } = this.#step;
    const { messageId = 0 } = packet;
    if (packet.cmd === "publish") this.#noteMessage(packet);
    else if (
      packet.cmd === "pubrel" &&
      (this.unfinished.has(messageId) || options?.clean === false) &&
      !packet.reasonCode
    )
      this.#observations.addRelease(group ?? role, this.unfinished.get(messageId));
    else {
      this.#observations.addPacket(role, packet);
      return false;
    }
    if (packet.cmd === "publish" && packet.qos === 0) return true;
    if (packet.cmd === this.holds) this.#held.push(packet);
    else this.#answer(packet);
    return true;
  }

  #noteMessage(packet: IPublishPacket): void {
    const { role, group } = this.#step;
    const { messageId = 0, properties: { topicAlias } = {} } = packet;
    if (topicAlias !== undefined) {
      packet.topic ||= this.#aliases.get(topicAlias) ?? "an unknown alias";
      this.#aliases.set(topicAlias, packet.topic);
    }
    const packetId = this.unfinished.has(messageId) ? `that of ${this.unfinished.get(messageId)}` : "free";
    if (packet.qos > 0) this.unfinished.set(messageId, tagOf(packet));
    this.#observations.addMessage({ to: group ?? role, isGroup: group !== undefined }, packet, packetId);
  }

  #answer(packet: Packet): void {
    const { messageId = 0 } = packet;
    const cmd = packet.cmd !== "publish" ? "pubcomp" : packet.qos === 1 ? "puback" : "pubrec";
    if (cmd !== "pubrec") this.unfinished.delete(messageId);
    this.isAhead = true;
    this.raw.send({ cmd, messageId });
  }
}
