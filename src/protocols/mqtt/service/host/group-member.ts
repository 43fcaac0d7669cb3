import type { QuireError } from "../../../../base/errors.js";
import { withoutShare } from "../../model/names.js";
import { type Grant, grantedQos } from "../../model/subscription.js";
import type { Cut, Loan } from "../../state/sessions/steps.js";
import { expected } from "../retrying.js";
import type { CoordinatorLine, SeatHolder } from "./coordinator-line.js";
import { Outgoing } from "./outgoing.js";
import type { Sender } from "./sender.js";
import type { SessionParts } from "./session-parts.js";

export interface Sharing {
  readonly session: SessionParts;
  readonly sender: Sender;
  readonly filter: string;
  grant: Grant;
}

/**
 * One shared subscription of a connection. A loan with QoS 1 returns to the group if the connection ends. One with QoS 0 or 2 is claimed first, because
 * nobody else may get it. With QoS 2 it then moves into a stored session, which completes it on any broker.
 */
export class GroupMember implements SeatHolder {
  readonly sharing: Sharing;
  readonly #line: CoordinatorLine;
  readonly #seat: number;
  #loans: Loan[] = [];
  #lastLoan = 0;
  #settled: number[] = [];
  #isTaking = false;
  #hasLeft = false;
  /** Pending while loans are being claimed. Leaving then would lose them. */
  #claiming: Promise<unknown> | undefined;

  /** @param knownCut where the group begins if it is new. Default: the present ends of its sources. @throws QuireError */
  static async join(sharing: Sharing, knownCut?: Cut): Promise<GroupMember> {
    const { filter, session } = sharing;
    const { host, clientId, serial, epoch, isStored, inflightMax, call } = session;
    const line = host.lineOf(filter);
    const cut = knownCut ?? (await host.routing.mqtt.ranges.cutFor([withoutShare(filter)]));
    return await line.arrive(
      { kind: "join", filter, clientId, session: serial, epoch, isStored, window: inflightMax, cut },
      { undo: { kind: "leave", stays: isStored }, signal: call.signal, seated: (seat, loans) => new GroupMember(sharing, line, seat, loans) },
    );
  }

  private constructor(sharing: Sharing, line: CoordinatorLine, seat: number, loans: readonly Loan[]) {
    this.sharing = sharing;
    this.#line = line;
    this.#seat = seat;
    this.given(loans);
  }

  given(loans: readonly Loan[]): void {
    this.#loans.push(...loans.filter(({ serial }) => serial > this.#lastLoan));
    this.#lastLoan = this.#loans.at(-1)?.serial ?? this.#lastLoan;
    if (!this.#isTaking) this.#takeAll().catch((thrown: unknown) => this.end(expected(thrown)));
  }

  end(why: QuireError): void {
    this.sharing.session.end(why);
  }

  /** Never rejects. */
  async leave(stays: boolean): Promise<void> {
    this.#hasLeft = true;
    await this.#claiming?.catch(expected);
    this.#flush();
    this.#line.forget(this.#seat);
    await this.#line.request(this.#seat, { kind: "leave", stays }).catch(expected);
  }

  async #takeAll(): Promise<void> {
    const { session, sender, filter } = this.sharing;
    const { cache } = session.host.routing.mqtt;
    this.#isTaking = true;
    while (this.#loans.length > 0) {
      await sender.turn();
      const loans = this.#loans.splice(0);
      const qos: number[] = [];
      for (const loan of loans) qos.push(Math.min(grantedQos(this.sharing.grant), (cache.find(loan) ?? (await cache.load(loan)))?.qos ?? 1));
      // A member without the permission would swallow its share of the messages.
      await session.access.require("read", filter);
      if (this.#hasLeft || session.hasEnded) return;
      this.#claiming = this.#take(loans, qos);
      await this.#claiming;
    }
    this.#isTaking = false;
  }

  async #take(loans: readonly Loan[], qos: readonly number[]): Promise<void> {
    const { session, sender, filter, grant } = this.sharing;
    const claimed = loans.filter((_, at) => qos[at] !== 1).map(({ serial }) => serial);
    if (claimed.length > 0) await this.#line.request(this.#seat, { kind: "claim", loans: claimed });
    const adopted = session.isStored ? loans.filter((_, at) => qos[at] === 2) : [];
    for (const [at, loan] of loans.entries()) {
      if (session.isStored && qos[at] === 2) continue;
      const outgoing = new Outgoing(loan.source, loan.offset, [grant]);
      outgoing.settle = () => this.#settle(loan);
      // An earlier connection may have sent it.
      if (loan.isClaimed && qos[at] === 0) this.#settle(loan);
      else sender.add(outgoing);
    }
    if (adopted.length > 0) await session.line.request(session.seat, { kind: "adopt", filter, loans: adopted });
    for (const loan of adopted) this.#settle(loan);
  }

  #settle({ serial }: Loan): void {
    if (this.#settled.push(serial) === 1) this.sharing.session.host.routing.clock.soon(() => this.#flush());
  }

  #flush(): void {
    if (this.#settled.length > 0) this.#line.ask(this.#seat, { kind: "settle", loans: this.#settled });
    this.#settled = [];
  }
}
