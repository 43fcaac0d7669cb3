import type { IPublishPacket } from "mqtt-packet";
import type { Complain } from "../../../simulation/checkers/violation.ts";

interface Received {
  readonly payload: string;
  connection: number;
  hasSentPubrec: boolean;
  isReleased: boolean;
}

/**
 * The receiving half of a device's session. It checks the server's packets. Runs are too short for a stored session to
 * use a packet id twice.
 */
export class Inbox {
  readonly #receiveMax: number;
  readonly #isShared: boolean;
  readonly #complain: Complain;
  readonly #byId = new Map<number, Received>();
  /** The ids that count against the Receive Maximum of the present connection. */
  readonly #open = new Set<number>();
  #connection = 0;
  #isResumed = false;

  constructor(
    { receiveMax, isShared }: { readonly receiveMax: number; readonly isShared: boolean },
    complain: Complain,
  ) {
    this.#receiveMax = receiveMax;
    this.#isShared = isShared;
    this.#complain = complain;
  }

  connected(isPresent: boolean): void {
    this.#connection += 1;
    this.#isResumed = isPresent;
    this.#open.clear();
    if (!isPresent) this.#byId.clear();
  }

  /** The messages that wait for an acknowledgement or a PUBREL. */
  get unfinished(): number {
    return (
      this.#open.size +
      [...this.#byId.values()].filter(({ hasSentPubrec, isReleased }) => hasSentPubrec && !isReleased).length
    );
  }

  /** Returns whether the program gets the message. */
  publish(
    { messageId: packetId = 0, qos, dup, retain, payload: bytes, properties }: IPublishPacket,
    mayHaveCopies: boolean,
  ): boolean {
    const payload = `${bytes}${properties?.subscriptionIdentifier === undefined ? "" : " for the overlap"}`;
    const check = (holds: boolean, invariant: string): void =>
      holds ? undefined : this.#complain(invariant, `PUBLISH ${packetId} with ${payload}`);
    check(!dup || (qos > 0 && this.#isResumed), "only a resumed session gets DUP");
    if (qos === 0) return true;
    check(!this.#open.has(packetId), "a packet id is not used again before its acknowledgement");
    check(this.#open.add(packetId).size <= this.#receiveMax, "the server keeps the Receive Maximum");
    // A shared delivery with QoS 1 returns to its group, and is a new delivery afterwards.
    if (this.#isShared && qos === 1) return true;
    const known = this.#byId.get(packetId);
    if (known === undefined) {
      check(
        retain || mayHaveCopies || this.#byId.values().every((other) => other.payload !== payload),
        "a repeated PUBLISH has the same packet id",
      );
      const received = { payload: retain ? `retained ${payload}` : payload, connection: this.#connection };
      this.#byId.set(packetId, { ...received, hasSentPubrec: false, isReleased: false });
      return true;
    }
    check(known.payload === (retain ? `retained ${payload}` : payload), "a packet id keeps its message");
    check(dup && known.connection < this.#connection, "a PUBLISH is repeated only after CONNECT, and with DUP");
    check(!known.isReleased, "no PUBLISH follows its PUBREL");
    known.connection = this.#connection;
    return qos === 1;
  }

  release(packetId: number): void {
    const known = this.#byId.get(packetId);
    if (known?.hasSentPubrec) known.isReleased = true;
    else this.#complain("PUBREL follows PUBREC", `PUBREL ${packetId}`);
  }

  answered(packet: "puback" | "pubrec" | "pubcomp", packetId: number): void {
    if (packet === "pubrec") (this.#byId.get(packetId) as Received).hasSentPubrec = true;
    else this.#open.delete(packetId);
  }
}
