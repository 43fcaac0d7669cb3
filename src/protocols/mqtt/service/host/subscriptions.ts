import { without } from "../../../../base/algorithms/without.js";
import { QuireError } from "../../../../base/errors.js";
import { treeBytesOf } from "../../model/filter-tree.js";
import type { Qos } from "../../model/message.js";
import { mqttLimits } from "../../model/mqtt-limits.js";
import { isShared } from "../../model/names.js";
import { type Grant, type SubscriptionRequest, toGrant } from "../../model/subscription.js";
import { mqttOf } from "../../state/mappings/mqtt-mappings.js";
import type { Cut, Subscribing } from "../../state/sessions/steps.js";
import type { Answers, Connected } from "../coordinator-notes.js";
import { textRefusal } from "../message-checks.js";
import { expected } from "../retrying.js";
import { coordinatorFull } from "../session-refusals.js";
import { GroupMember } from "./group-member.js";
import { RetainedScans } from "./retained-scans.js";
import type { Sender } from "./sender.js";
import type { SessionParts } from "./session-parts.js";

/** A resumed session needs its cut only for QoS 0, so a source without a leader must not keep the device out. */
const RESUME_MS = 3_000;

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
  #filterBytes = 0;

  constructor(session: SessionParts, sender: Sender) {
    this.#session = session;
    this.#sender = sender;
    this.#scans = new RetainedScans(session, sender);
  }

  get grants(): ReadonlyMap<string, Grant> {
    return this.#grants;
  }

  /** Continues the subscriptions of a stored session. A shared one that the rules now forbid stays offline. */
  async resume({ grants, scans }: Connected): Promise<void> {
    for (const [filter, grant] of grants) this.#put(filter, grant);
    for (const scan of scans) this.#scans.add({ scan, grant: this.#grants.get(scan.filter) as Grant, liveCut: [] });
    const filters = [...this.#grants.keys()];
    await this.#goLive(filters, () => {}, RESUME_MS);
    for (const filter of filters.filter(isShared))
      if ((await this.#denial(filter)) === undefined) await this.#join(filter, []);
  }

  async subscribe(
    requests: readonly SubscriptionRequest[],
    done: (outcomes: readonly (Qos | QuireError)[]) => void,
  ): Promise<void> {
    const refusals = new Map<string, QuireError>();
    const accepted = new Map<string, Subscribing>();
    let tooMany: QuireError | undefined;
    for (const request of requests) {
      const { filter, sendsRetained } = request;
      const isNew = !this.#grants.has(filter);
      // The limit also bounds the work for a packet with very many refused filters.
      if (isNew && !this.#hasRoomFor(filter, refusals.size)) tooMany ??= tooManySubscriptions();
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
    const mappingsVersion = mqttOf(this.#session.host.routing.view).version;
    let liveCut: Cut = [];
    await this.#goLive([...accepted.keys()], (cut) => {
      liveCut = cut;
      this.#sender.hold();
    });
    const { refused, scans } = await this.#store([...accepted.values()], liveCut, mappingsVersion);
    for (const filter of refused) {
      refusals.set(filter, coordinatorFull());
      this.#remove(filter);
    }
    for (const filter of accepted.keys()) if (isShared(filter) && !refusals.has(filter)) await this.#join(filter);
    if (this.#session.hasEnded) return;
    for (const scan of scans) this.#scans.add({ scan, grant: this.#grants.get(scan.filter) as Grant, liveCut });
    done(requests.map(({ filter, qos }) => refusals.get(filter) ?? qos));
    this.#sender.resume();
  }

  async unsubscribe(given: readonly string[]): Promise<boolean[]> {
    const { isStored, line, connectionId } = this.#session;
    const haveExisted = given.map((filter) => this.#remove(filter));
    const filters = given.filter((_, at) => haveExisted[at]);
    for (const filter of filters) {
      const member = this.#members?.get(filter);
      this.#members = without(this.#members, filter);
      await member?.leave(false);
    }
    if (isStored && filters.length > 0) await line.request(connectionId, { kind: "unsubscribe", filters });
    return haveExisted;
  }

  /** Never rejects. */
  async close(sessionStays: boolean): Promise<void> {
    for (const filter of this.#grants.keys()) this.#remove(filter);
    await Promise.all(Array.from(this.#members?.values() ?? [], (member) => member.leave(sessionStays)));
  }

  #hasRoomFor(filter: string, refused: number): boolean {
    return (
      this.#grants.size + refused < mqttLimits.subscriptionsPerSession &&
      this.#filterBytes + sizeOf(filter) <= mqttLimits.filterBytesPerSession
    );
  }

  async #denial(filter: string): Promise<QuireError | undefined> {
    const isPartial = !this.#session.host.routing.mqttBroker.strictSubscriptions;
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
    const [known, grant] = [this.#members?.get(filter), this.#grants.get(filter) as Grant];
    if (session.hasEnded) return;
    const member = known ?? (await GroupMember.join({ session, sender: this.#sender, filter, grant }, cut));
    member.sharing.grant = grant;
    if (session.hasEnded) await member.leave(session.isStored);
    else this.#members = (this.#members ?? new Map()).set(filter, member);
  }

  #put(filter: string, grant: Grant): void {
    if (!this.#grants.has(filter)) this.#filterBytes += sizeOf(filter);
    this.#grants.set(filter, grant);
  }

  #remove(filter: string): boolean {
    if (!this.#grants.delete(filter)) return false;
    this.#filterBytes -= sizeOf(filter);
    this.#scans.delete(filter);
    this.#session.host.fanOut.remove(filter, this.#sender);
    return true;
  }
}

const sizeOf = (filter: string): number => filter.length + treeBytesOf(filter);

function tooManySubscriptions(): QuireError {
  const { subscriptionsPerSession: limit, filterBytesPerSession } = mqttLimits;
  return new QuireError(
    "QUOTA_EXCEEDED",
    `a session may have ${limit} subscriptions with ${filterBytesPerSession} bytes of memory in all; ` +
      "use fewer or shorter filters",
    {
      details: { limit },
    },
  );
}
