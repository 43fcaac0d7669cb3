import type { QuireError } from "../../../../base/errors.ts";
import type { PartyLog } from "../../../../server/routing/traffic/party-log.ts";
import { withoutShare } from "../../model/names.ts";
import { type Grant, grantedQos } from "../../model/subscription.ts";
import type { Cut, SharedDelivery } from "../../state/sessions/steps.ts";
import { sharedParty } from "../admin/topic-readers.ts";
import { expected } from "../retrying.ts";
import type { ConnectionHandler, CoordinatorLine } from "./coordinator-line.ts";
import { Outgoing } from "./outgoing.ts";
import type { Sender } from "./sender.ts";
import type { SessionParts } from "./session-parts.ts";

export interface Sharing {
  readonly session: SessionParts;
  readonly sender: Sender;
  readonly filter: string;
  grant: Grant;
}

/**
 * One shared subscription of a connection. A shared delivery with QoS 1 returns to the group if the connection ends.
 * One with QoS 0 or 2 is claimed first, because nobody else may get it. With QoS 2 it then moves into a stored session,
 * which completes it on any broker.
 */
export class GroupMember implements ConnectionHandler {
  readonly sharing: Sharing;
  readonly #line: CoordinatorLine;
  readonly #connectionId: number;
  #log: PartyLog | undefined;
  #deliveries: SharedDelivery[] = [];
  #lastSerial = 0;
  #settled: number[] = [];
  #isTaking = false;
  #hasLeft = false;
  /** Pending while shared deliveries are being claimed. Leaving then would lose them. */
  #claiming: Promise<unknown> | undefined;

  /**
   * @param knownCut where the group begins if it is new. Default: the present ends of its sources.
   * @throws QuireError
   */
  static async join(sharing: Sharing, knownCut?: Cut): Promise<GroupMember> {
    const { filter, session } = sharing;
    const { host, clientId, serial, epoch, isStored, inflightMax, call } = session;
    const line = host.lineOf(filter);
    const cut = knownCut ?? (await host.routing.mqtt.ranges.cutFor([withoutShare(filter)]));
    return await line.arrive(
      { kind: "join", filter, clientId, session: serial, epoch, isStored, window: inflightMax, cut },
      {
        undo: { kind: "leave", stays: isStored },
        signal: call.signal,
        accepted: (connectionId, deliveries) => new GroupMember(sharing, line, connectionId, deliveries),
      },
    );
  }

  private constructor(
    sharing: Sharing,
    line: CoordinatorLine,
    connectionId: number,
    deliveries: readonly SharedDelivery[],
  ) {
    this.sharing = sharing;
    this.#line = line;
    this.#connectionId = connectionId;
    this.given(deliveries);
  }

  given(deliveries: readonly SharedDelivery[]): void {
    this.#deliveries.push(...deliveries.filter(({ serial }) => serial > this.#lastSerial));
    this.#lastSerial = this.#deliveries.at(-1)?.serial ?? this.#lastSerial;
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
    this.#line.forget(this.#connectionId);
    await this.#line.request(this.#connectionId, { kind: "leave", stays }).catch(expected);
  }

  async #takeAll(): Promise<void> {
    const { session, sender, filter } = this.sharing;
    const { cache } = session.host.routing.mqtt;
    this.#isTaking = true;
    while (this.#deliveries.length > 0) {
      await sender.turn();
      const deliveries = this.#deliveries.splice(0);
      const qos: number[] = [];
      for (const delivery of deliveries)
        qos.push(
          Math.min(grantedQos(this.sharing.grant), (cache.find(delivery) ?? (await cache.load(delivery)))?.qos ?? 1),
        );
      // A member without the permission would swallow its share of the messages.
      await session.access.require("read", filter);
      if (this.#hasLeft || session.hasEnded) return;
      this.#claiming = this.#take(deliveries, qos);
      await this.#claiming;
    }
    this.#isTaking = false;
  }

  async #take(deliveries: readonly SharedDelivery[], qos: readonly number[]): Promise<void> {
    const { session, sender, filter, grant } = this.sharing;
    const claimed = deliveries.filter((_, at) => qos[at] !== 1).map(({ serial }) => serial);
    if (claimed.length > 0) await this.#line.request(this.#connectionId, { kind: "claim", loans: claimed });
    const adopted = session.isStored ? deliveries.filter((_, at) => qos[at] === 2) : [];
    for (const [at, delivery] of deliveries.entries()) {
      if (session.isStored && qos[at] === 2) continue;
      const outgoing = new Outgoing(delivery.source, delivery.offset, [grant]);
      outgoing.settle = () => this.#settle(delivery);
      // An earlier connection may have sent it.
      if (delivery.isClaimed && qos[at] === 0) this.#settle(delivery);
      else sender.add(outgoing);
    }
    if (adopted.length > 0) await session.line.request(session.connectionId, { kind: "adopt", filter, loans: adopted });
    for (const delivery of adopted) this.#settle(delivery);
  }

  #settle({ serial, source }: SharedDelivery): void {
    const { host } = this.sharing.session;
    const topic = host.topicOf(source);
    this.#log ??= host.routing.traffic.logOf(sharedParty(this.sharing.filter));
    if (topic !== undefined) this.#log.delivered(topic, 1);
    if (this.#settled.push(serial) === 1) host.routing.clock.soon(() => this.#flush());
  }

  #flush(): void {
    if (this.#settled.length > 0) this.#line.ask(this.#connectionId, { kind: "settle", loans: this.#settled });
    this.#settled = [];
  }
}
