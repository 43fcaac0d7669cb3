import { without } from "../../../../base/algorithms/without.ts";
import { countdown } from "../../../../base/call-context.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { Lane } from "../../../../base/scheduler/scheduler.ts";
import { scan, startSliced } from "../../../../base/scheduler/sliced.ts";
import type { Qos } from "../../model/message.ts";
import { mqttLimits } from "../../model/mqtt-limits.ts";
import { isShared } from "../../model/names.ts";
import { type Grant, type SubscriptionRequest, toGrant } from "../../model/subscription.ts";
import { mqttOf } from "../../state/mappings/mqtt-mappings.ts";
import type { Cut, Scan, Subscribing } from "../../state/sessions/steps.ts";
import type { Answers, Connected } from "../coordinator-notes.ts";
import { textRefusal } from "../message-checks.ts";
import { expected } from "../retrying.ts";
import { coordinatorFull } from "../session-refusals.ts";
import { GroupMember } from "./group-member.ts";
import { type OwedScan, RetainedScans } from "./retained-scans.ts";
import type { Sender } from "./sender.ts";
import type { SessionParts } from "./session-parts.ts";
import { inParts, SubscriptionRoom } from "./subscription-room.ts";

/** A resumed session needs its cut only for QoS 0, so a source without a leader must not keep the device out. */
const RESUME_MS = 3_000;
/** After this many refused filters of a packet, its further new ones are refused without a check. */
const REFUSALS_MAX = 1_000;
/** The filters of a packet that are checked in one turn. */
const FILTERS_PER_TURN = 256;

/**
 * The subscriptions of one connection. The methods must not overlap, except for `close`. They throw a QuireError if the
 * connection must end.
 */
export class Subscriptions {
  readonly #session: SessionParts;
  readonly #sender: Sender;
  readonly #scans: RetainedScans;
  readonly #grants = new Map<string, Grant>();
  #members: Map<string, GroupMember> | undefined;
  readonly #room: SubscriptionRoom;

  constructor(session: SessionParts, sender: Sender) {
    this.#session = session;
    this.#sender = sender;
    this.#scans = new RetainedScans(session, sender);
    this.#room = new SubscriptionRoom(session);
  }

  get grants(): ReadonlyMap<string, Grant> {
    return this.#grants;
  }

  /** See `RetainedScans.giveWay`. */
  giveWay(): Promise<void> | undefined {
    return this.#grants.size > mqttLimits.smallSession.subscriptions ? this.#scans.giveWay() : undefined;
  }

  /** Continues the subscriptions of a stored session. A shared one that the rules now forbid stays offline. */
  async resume({ grants, scans }: Connected): Promise<void> {
    const remainingMs = countdown(this.#session.host.routing.clock, RESUME_MS);
    const owed = new Map<string, Scan>();
    await startSliced(
      this.#lane,
      scan(scans, (each) => owed.set(each.filter, each)),
    );
    for (const part of inParts(grants, ([filter]) => filter)) {
      if (this.#grants.size > 0) await this.#lane.pace();
      for (const [filter, grant] of part) {
        this.#put(filter, grant);
        const each = owed.get(filter);
        if (each !== undefined) this.#scans.add({ scan: each, grant, liveCut: [] });
      }
      await this.#goLive(
        part.map(([filter]) => filter),
        () => {},
        remainingMs(),
      );
    }
    for (const [filter] of grants)
      if (isShared(filter) && (await this.#denial(filter)) === undefined) await this.#join(filter, []);
  }

  async subscribe(
    requests: readonly SubscriptionRequest[],
    done: (outcomes: readonly (Qos | QuireError)[]) => void,
  ): Promise<void> {
    const refusals = new Map<string, QuireError>();
    const accepted = new Map<string, Subscribing>();
    let tooMany: QuireError | undefined;
    for (const [at, request] of requests.entries()) {
      if ((at + 1) % FILTERS_PER_TURN === 0) await this.#lane.pace();
      const { filter, sendsRetained } = request;
      const isNew = !this.#grants.has(filter);
      if (isNew) tooMany ??= refusals.size < REFUSALS_MAX ? this.#room.refusalOf(filter) : tooManyRefusals();
      const refusal =
        refusals.get(filter) ??
        (isNew ? tooMany : undefined) ??
        textRefusal("filter", filter) ??
        (await this.#denial(filter));
      if (refusal !== undefined) refusals.set(filter, refusal);
      else {
        const wantsRetained =
          sendsRetained === "always" || (sendsRetained === "if new" && isNew) || accepted.get(filter)?.[2] === true;
        accepted.set(filter, [filter, toGrant(request), wantsRetained && !isShared(filter)]);
        this.#put(filter, toGrant(request));
      }
    }
    const owed: OwedScan[] = [];
    let isHeld = false;
    for (const part of inParts(accepted.values(), ([filter]) => filter)) {
      if (isHeld) await this.#lane.pace();
      const mappingsVersion = mqttOf(this.#session.host.routing.view).version;
      const filters = part.map(([filter]) => filter);
      let liveCut: Cut = [];
      await this.#goLive(filters, (cut) => {
        liveCut = cut;
        if (!isHeld) this.#sender.hold();
        isHeld = true;
      });
      const { refused, scans } = await this.#store(part, liveCut, mappingsVersion);
      for (const filter of refused) {
        refusals.set(filter, coordinatorFull());
        this.#remove(filter);
      }
      for (const filter of filters) if (isShared(filter) && !refusals.has(filter)) await this.#join(filter);
      for (const each of scans) owed.push({ scan: each, grant: this.#grants.get(each.filter) as Grant, liveCut });
    }
    if (this.#session.hasEnded) return;
    for (const each of owed) this.#scans.add(each);
    done(requests.map(({ filter, qos }) => refusals.get(filter) ?? qos));
    this.#sender.resume();
  }

  async unsubscribe(given: readonly string[]): Promise<boolean[]> {
    const { isStored, line, connectionId } = this.#session;
    const haveExisted: boolean[] = [];
    for (const part of inParts(given, (filter) => filter)) {
      if (haveExisted.length > 0) await this.#lane.pace();
      const removed = part.map((filter) => this.#remove(filter));
      const filters = part.filter((_, at) => removed[at]);
      haveExisted.push(...removed);
      for (const filter of filters) {
        const member = this.#members?.get(filter);
        this.#members = without(this.#members, filter);
        await member?.leave(false);
      }
      if (isStored && filters.length > 0) await line.request(connectionId, { kind: "unsubscribe", filters });
    }
    return haveExisted;
  }

  /** Never rejects. */
  async close(sessionStays: boolean): Promise<void> {
    await Promise.all([
      startSliced(
        this.#lane,
        scan(this.#grants.keys(), (filter) => this.#remove(filter)),
      ),
      ...Array.from(this.#members?.values() ?? [], (member) => member.leave(sessionStays)),
    ]);
  }

  get #lane(): Lane {
    return this.#session.host.routing.scheduler.of(this.#session.call);
  }

  async #denial(filter: string): Promise<QuireError | undefined> {
    const isPartial = !this.#session.host.routing.mqttBroker.config.strictSubscriptions;
    const error = await this.#session.access.require("read", filter, { isPartial })?.catch(expected);
    if (error instanceof QuireError && error.reason !== "PERMISSION_DENIED") throw error;
    return error ?? undefined;
  }

  #goLive(filters: readonly string[], begun: (cut: Cut) => void, waitMsMax?: number): Promise<void> {
    const { fanOut } = this.#session.host;
    const plain = filters.filter((filter) => !isShared(filter));
    return fanOut.atCut(plain, waitMsMax, (cut) => {
      fanOut.catchUp(this.#sender);
      if (this.#session.hasEnded) throw new QuireError("CANCELLED", "the connection has ended");
      for (const filter of plain) fanOut.add(filter, this.#sender, this.#grants.get(filter) as Grant);
      begun(cut);
    });
  }

  async #store(filters: readonly Subscribing[], cut: Cut, mappingsVersion: number): Promise<Answers["subscribe"]> {
    const { isStored, line, connectionId } = this.#session;
    if (isStored && filters.length > 0)
      return await line.request(connectionId, { kind: "subscribe", filters, cut, mappingsVersion });
    return {
      refused: [],
      scans: filters.flatMap(([filter, , wantsRetained]) =>
        wantsRetained ? [{ serial: 0, filter, cut, after: "", mappingsVersion }] : [],
      ),
    };
  }

  async #join(filter: string, cut?: Cut): Promise<void> {
    const session = this.#session;
    const known = this.#members?.get(filter);
    const grant = this.#grants.get(filter) as Grant;
    if (session.hasEnded) return;
    const member = known ?? (await GroupMember.join({ session, sender: this.#sender, filter, grant }, cut));
    member.sharing.grant = grant;
    if (session.hasEnded) await member.leave(session.isStored);
    else this.#members = (this.#members ?? new Map()).set(filter, member);
  }

  #put(filter: string, grant: Grant): void {
    if (!this.#grants.has(filter)) this.#room.count(filter, 1);
    this.#grants.set(filter, grant);
  }

  #remove(filter: string): boolean {
    if (!this.#grants.delete(filter)) return false;
    this.#room.count(filter, -1);
    this.#scans.delete(filter);
    this.#session.host.fanOut.remove(filter, this.#sender);
    return true;
  }
}

const tooManyRefusals = (): QuireError =>
  new QuireError("QUOTA_EXCEEDED", `${REFUSALS_MAX} earlier filters of this packet were refused; correct them`, {
    details: { limit: REFUSALS_MAX },
  });
