import { without } from "../../../../base/algorithms/without.ts";
import { mqttLimits } from "../../model/mqtt-limits.ts";
import type { InflightMessage } from "../../state/sessions/steps.ts";
import { packetIdOf } from "../../state/sessions/stored-session.ts";
import type { Session } from "../session-port.ts";
import type { Outgoing } from "./outgoing.ts";
import type { SessionParts } from "./session-parts.ts";

export type Acknowledgement = Parameters<Session["acknowledge"]>[0];

type Progress = Record<"released" | "finished" | "lost", number[]>;

const isUnanswered = (outgoing: Outgoing | undefined): boolean =>
  outgoing?.awaits === "puback" || outgoing?.awaits === "pubrec";

/** The packet ids of the deliveries to one client, and their acknowledgements. */
export class PacketWindow {
  readonly #session: SessionParts;
  /**
   * Also has the in-flight messages that wait for their turn, because a client may acknowledge what its former
   * connection has received.
   */
  #byId: Map<number, Outgoing> | undefined;
  #sent = 0;
  #lastId = 0;
  #newest: Outgoing | undefined;
  /** The oldest delivery that had no answer at the last PINGREQ. */
  #overdue: Outgoing | undefined;
  /**
   * Whether a further PINGREQ has followed. The client has then read a PINGRESP that came after `#overdue`, because it
   * would otherwise have given up.
   */
  #isReading = false;
  /** The serials that the coordinator is told at the end of this turn. */
  #progress: Progress | undefined;

  constructor(session: SessionParts) {
    this.#session = session;
  }

  isFullFor(qos: number): boolean {
    const { inflightMax, client, host } = this.#session;
    if (this.#sent >= inflightMax) return true;
    return qos === 2 && !client.takesProperties && this.#sent >= host.routing.mqttBroker.config.qos2InflightMax;
  }

  /** The deliveries in flight, without those that a shared group counts. */
  get unshared(): number {
    let count = 0;
    for (const { settle } of this.#byId?.values() ?? []) if (settle === undefined) count += 1;
    return count;
  }

  /**
   * The delivery at which the client seems to have stopped reading: it has sent one PINGREQ since, but has answered
   * neither that delivery nor the newest.
   */
  get stalledAt(): Outgoing | undefined {
    return !this.#isReading && isUnanswered(this.#overdue) && isUnanswered(this.#newest) ? this.#overdue : undefined;
  }

  pinged(): void {
    this.#isReading = isUnanswered(this.#overdue);
    if (this.#byId !== undefined && !this.#isReading) this.#overdue = [...this.#byId.values()].find(isUnanswered);
  }

  isRepeated({ inflight }: Outgoing): boolean {
    return inflight !== undefined && inflight.serial <= this.#session.repeatsThrough;
  }

  expect(outgoing: Outgoing, packetId: number): void {
    this.#byId = (this.#byId ?? new Map()).set(packetId, outgoing);
  }

  idFor({ inflight }: Outgoing): number {
    if (inflight !== undefined) return packetIdOf(inflight.serial);
    const first = this.#session.isStored ? mqttLimits.storedPacketIdMax + 1 : 1;
    do this.#lastId = this.#lastId === 0xffff ? first : Math.max(first, this.#lastId + 1);
    while (this.#byId?.has(this.#lastId));
    return this.#lastId;
  }

  sent(outgoing: Outgoing, packetId: number, qos: 1 | 2): void {
    this.expect(outgoing, packetId);
    this.#newest = outgoing;
    this.#await(outgoing, qos === 1 ? "puback" : "pubrec");
  }

  acknowledge(packet: Acknowledgement, packetId: number): boolean {
    const outgoing = this.#byId?.get(packetId);
    if (outgoing === undefined) return false;
    const { awaits, inflight } = outgoing;
    const isEarly = awaits === "turn" && this.isRepeated(outgoing);
    if (packet === "pubrec") {
      if (awaits === "puback" || (awaits === "turn" && !isEarly)) return false;
      if (awaits !== "commit") this.release(outgoing, packetId);
      return true;
    }
    if (
      isEarly
        ? (packet === "pubcomp") !== (inflight?.isReleased === true)
        : awaits !== (packet === "refusal" ? "pubrec" : packet)
    )
      return false;
    this.#byId = without(this.#byId, packetId);
    this.finish(outgoing, "finished");
    return true;
  }

  /**
   * Sends PUBREL, after which the client forgets the id. A successor would otherwise repeat the PUBLISH, so the
   * coordinator must know first.
   */
  release(outgoing: Outgoing, packetId: number): void {
    const { inflight } = outgoing;
    const mustCommit = inflight !== undefined && inflight.isReleased !== true;
    this.#await(outgoing, mustCommit ? "commit" : "pubcomp");
    if (mustCommit) this.#report("released", inflight);
    else if (this.#session.isRunning) this.#session.client.release(packetId);
  }

  finish(outgoing: Outgoing, how: "finished" | "lost"): void {
    const { inflight, awaits, settle } = outgoing;
    if (awaits !== "turn") this.#sent -= 1;
    outgoing.awaits = "nothing";
    settle?.();
    if (inflight === undefined) return;
    this.#byId = without(this.#byId, packetIdOf(inflight.serial));
    this.#report(how, inflight);
  }

  /** Tells the coordinator now. */
  flush(): void {
    const session = this.#session;
    const progress = this.#progress;
    if (progress === undefined) return;
    this.#progress = undefined;
    session.line.ask(session.connectionId, { kind: "acknowledge", ...progress }, (error) => {
      if (error !== null) return session.end(error);
      for (const packetId of progress.released.map(packetIdOf)) {
        const outgoing = this.#byId?.get(packetId) as Outgoing;
        (outgoing.inflight as InflightMessage).isReleased = true;
        this.release(outgoing, packetId);
      }
    });
  }

  #await(outgoing: Outgoing, next: Outgoing["awaits"]): void {
    if (outgoing.awaits === "turn") this.#sent += 1;
    outgoing.awaits = next;
    outgoing.message = undefined;
  }

  #report(kind: keyof Progress, { serial }: InflightMessage): void {
    if (this.#progress === undefined) this.#session.host.routing.clock.soon(() => this.flush());
    this.#progress ??= { released: [], finished: [], lost: [] };
    this.#progress[kind].push(serial);
  }
}
