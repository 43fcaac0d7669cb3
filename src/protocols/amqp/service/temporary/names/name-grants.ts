import { QuireError, toRefusal } from "../../../../../base/errors.ts";
import type { NodeId } from "../../../../../base/ids.ts";
import { temporaryLimits } from "../../../model/amqp-limits.ts";
import type { Claim, ClaimAnswer, HeldNames, Verdict } from "../relay/notes.ts";
import { within } from "../retries.ts";
import type { TemporaryParts } from "../temporary-parts.ts";
import { GrantTable } from "./grant-table.ts";
import { nameOfKey } from "./queue-names.ts";

/** This broker's state as the controller of one term. */
class Office {
  readonly term: number;
  /**
   * Every lease of an earlier controller has ended by then, because it was asked for before this controller's election.
   */
  readonly formerLeasesEndMs: number;
  readonly table = new GrantTable();
  readonly collected = new Set<NodeId>();
  collecting: Promise<unknown> | undefined;

  constructor(term: number, formerLeasesEndMs: number) {
    this.term = term;
    this.formerLeasesEndMs = formerLeasesEndMs;
  }
}

/** Asks a broker for its names. @throws QuireError */
type Collect = (broker: NodeId, term: number) => Promise<HeldNames>;

/**
 * Grants names while this broker is the controller. Nothing is written: a new controller learns the grants from their
 * holders.
 */
export class NameGrants {
  readonly #parts: TemporaryParts;
  readonly #collectFrom: Collect;
  /** The number of running declarations of stored queues, by name. */
  readonly #reserved = new Map<string, number>();

  constructor(parts: TemporaryParts, collect: Collect) {
    this.#parts = parts;
    this.#collectFrom = collect;
  }

  /**
   * Must be called when the view changes. The earlier this broker notices its election, the shorter it waits for an
   * absent broker.
   */
  noteElection(): void {
    const { view } = this.#parts.routing;
    try {
      if (view.controller === view.self) this.#office();
    } catch (thrown) {
      // The quorum has not confirmed the election yet. The next change of the view, or the first claim, follows soon.
      if (!(thrown instanceof QuireError)) throw thrown;
    }
  }

  /** @throws QuireError the errors of `confirmController` */
  async answer(claim: Claim): Promise<ClaimAnswer | null> {
    const office = this.#current();
    // Without the confirmation, a replaced controller could extend a lease beyond the time for which its successor
    // waits.
    await Promise.all([
      this.#parts.routing.queuesAdmin.confirmController(),
      claim.wanted.length > 0 && this.#collect(office),
    ]);
    if (this.#current() !== office || ("term" in claim.names && claim.names.term !== office.term)) return null;
    const lost = office.table.renew(claim, this.#leaseEndMs());
    if (lost === undefined) return null;
    const isComplete = this.#missing(office).length === 0;
    const verdictOf = (key: string): Verdict => {
      if (this.#parts.stored.hasStoredQueue(nameOfKey(key))) return "stored";
      return isComplete && !this.#reserved.has(key) && office.table.grant(claim.start, key) ? "granted" : "later";
    };
    return { term: office.term, verdicts: claim.wanted.map(verdictOf), lost };
  }

  /**
   * Keeps a name from being granted until the returned function is called. Returns undefined if it is or may be
   * granted.
   * @throws QuireError the errors of `controllerLeadership`
   */
  async reserve(key: string): Promise<(() => void) | undefined> {
    await this.#collect(this.#current());
    const office = this.#current();
    if (this.#missing(office).length > 0 || office.table.isGranted(key)) return undefined;
    this.#reserved.set(key, (this.#reserved.get(key) ?? 0) + 1);
    return () => {
      const count = (this.#reserved.get(key) as number) - 1;
      if (count === 0) this.#reserved.delete(key);
      else this.#reserved.set(key, count);
    };
  }

  #current(): Office {
    const office = this.#office();
    office.table.expire(this.#parts.routing.clock.monotonicMs());
    return office;
  }

  #office(): Office {
    const leadership = this.#parts.routing.queuesAdmin.controllerLeadership();
    return leadership.state(Office, () => new Office(leadership.term, this.#leaseEndMs()));
  }

  /**
   * Returns the end of a lease that begins now. Later than on the holder, whose clock may be slower and whose timer may
   * be late.
   */
  #leaseEndMs(): number {
    return this.#parts.routing.clock.monotonicMs() + this.#parts.leaseMs * temporaryLimits.leaseMargin;
  }

  /** Returns the brokers that may hold names of which this controller does not know. */
  #missing({ formerLeasesEndMs, collected }: Office): NodeId[] {
    const { view, clock } = this.#parts.routing;
    if (clock.monotonicMs() >= formerLeasesEndMs) return [];
    return view.brokers().flatMap(({ nodeId }) => (collected.has(nodeId) ? [] : [nodeId]));
  }

  /** Waits only briefly, because the claim that waits also renews a lease. */
  async #collect(office: Office): Promise<void> {
    const missing = this.#missing(office);
    if (missing.length === 0) return;
    const collect = async (broker: NodeId): Promise<void> => {
      office.table.adopt(await this.#collectFrom(broker, office.term), this.#leaseEndMs());
      office.collected.add(broker);
    };
    const all = (): Promise<unknown> => Promise.all(missing.map((broker) => collect(broker).catch(toRefusal)));
    office.collecting ??= within(this.#parts.routing.clock, temporaryLimits.redialMs, all()).then(
      () => (office.collecting = undefined),
    );
    await office.collecting;
  }
}
