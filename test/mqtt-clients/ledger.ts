import assert from "node:assert/strict";
import type { Program } from "../support/outside-clients/program.ts";

const UNACKNOWLEDGED_MAX = 8;

/**
 * Starts a client with a persistent session, which reconnects and repeats packets as its library does. A publisher
 * sends each line of its input. A client prints:
 *
 * - `connected` for each connection, and `subscribed` for SUBACK;
 * - `acked` for each message that has its PUBACK or PUBCOMP;
 * - `read N` for each delivery of the payload N.
 */
type StartClient = (role: Role) => Program;
export type Role = "publish" | "subscribe";

/** The numbers that one publisher sends under one name, and their fate. */
export class Ledger {
  readonly name: string;
  readonly #qos: number;
  readonly #publisher: Program;
  readonly #subscriber: Program;
  #sent = 0;

  constructor(name: string, qos: number, start: StartClient) {
    this.name = name;
    this.#qos = qos;
    this.#publisher = start("publish");
    this.#subscriber = start("subscribe");
  }

  get sent(): number {
    return this.#sent;
  }

  get isReady(): boolean {
    return this.#publisher.lines.includes("connected") && this.#subscriber.lines.includes("subscribed");
  }

  get unacknowledged(): number {
    return this.#sent - this.#publisher.lines.filter((line) => line === "acked").length;
  }

  hasDelivered(number: number): boolean {
    return this.#subscriber.lines.includes(`read ${number}`);
  }

  /** Does nothing while the publisher is behind. */
  sendNext(): void {
    if (this.unacknowledged < UNACKNOWLEDGED_MAX) this.#publisher.write(`${++this.#sent}\n`);
  }

  /** Returns a summary. @param stored the payloads of this name in the topic */
  check(stored: readonly number[]): string {
    const delivered = this.#subscriber.events("read").flat();
    this.#checkNumbers("the topic", stored);
    this.#checkNumbers("the subscriber", delivered);
    for (const client of [this.#publisher, this.#subscriber])
      assert.ok(client.events("connected").length >= 3, `${client.name} has lost its broker twice`);
    return `${this.name}: ${this.#sent} sent, ${stored.length} stored, ${delivered.length} delivered`;
  }

  #checkNumbers(place: string, numbers: readonly number[]): void {
    const seen = new Set<number>();
    const copies = numbers.filter((number) => seen.size === seen.add(number).size);
    const missing = Array.from({ length: this.#sent }, (_, at) => at + 1).filter((number) => !seen.has(number));
    const misplaced = [...seen].filter((number, at) => number !== at + 1);
    assert.equal(missing.length, 0, `${this.name}: ${place} lacks ${missing}`);
    if (this.#qos === 2) assert.equal(copies.length, 0, `${this.name}: ${place} has copies of ${copies}`);
    assert.equal(misplaced.length, 0, `${this.name}: ${place} has the wrong order ${misplaced}`);
  }
}
