import { Fifo } from "../../../../base/algorithms/fifo.ts";
import type { Clock } from "../../../../base/ports.ts";
import type { TenantLimits } from "../../../../base/queues/tenant-limits.ts";
import { FORGOTTEN_MS } from "../limit-allocator.ts";
import { ALLOCATION_MS } from "../limit-requester.ts";
import {
  packRows,
  RECALL,
  readRows,
  roomFor,
  signatureOf,
  type TenantAnswer,
  type TenantReport,
} from "./permit-messages.ts";
import { Turn, takeOnlyTurn, takeTurn } from "./take-turn.ts";
import { TenantRates } from "./tenant-rates.ts";
import { NO_ROW, TenantTable } from "./tenant-table.ts";

/**
 * What one partition has and wants of one tenant. `offered` permits wait for the partition's next report. `account` is
 * the id of the one that has reported it.
 */
const Claim = { ...Turn, partition: 3, account: 4, running: 5, unused: 6, wanted: 7, offered: 8 } as const;

/** The claims that one call reviews, and the tenants that it wakes. */
const SLICE = 16_384;
const SHRINK_MS = 1_000;

/** One session of a partition. */
interface Account extends Pick<TenantReport, "partition" | "term" | "session"> {
  readonly id: number;
  sequence: number;
  /** The answer to that report, in case it is repeated. */
  answer: TenantAnswer | undefined;
  reportedMs: number;
  isComplete: boolean;
  /** The tenants for the next answers. */
  readonly offers: Fifo<number>;
  readonly recalls: Set<number>;
}

type AllocatorClock = Pick<Clock, "monotonicMs" | "wallMs" | "calendar">;

/**
 * Hands out the permits of one group's tenants. The controller has one for each term and each setting of the limits.
 * Performs no IO.
 *
 * A partition gets no standing permits. They would save one of the two claims of a job, but each would be missing from
 * its tenant's limit in the other partitions until it is recalled. The work for a job grows with the partitions in
 * which its tenant is active, and not with the number of tenants.
 */
export class TenantAllocator {
  readonly term: number;
  readonly signature: string;
  readonly #clock: AllocatorClock;
  readonly #concurrency: number;
  readonly #rates: TenantRates;
  readonly #claims = new TenantTable(Int32Array, Claim);
  /** By partition. */
  readonly #accounts = new Map<number, Account>();
  readonly #createdMs: number;
  readonly #createdWallMs: number;
  /** The clock of a test cluster only has to stop, because partitions with waiting jobs report regularly. */
  readonly #stopClock = (): void => undefined;
  #lastAccount = 0;
  #nowMs = 0;
  #shrunkMs = 0;
  #isOpen = false;
  /** The claims before this row may be obsolete, or may wait for permits that are free. */
  #unreviewed = 0;

  constructor(term: number, limits: TenantLimits, clock: AllocatorClock) {
    this.term = term;
    this.signature = signatureOf(limits);
    this.#clock = clock;
    this.#concurrency = limits.concurrency || Number.POSITIVE_INFINITY;
    this.#rates = new TenantRates(limits);
    this.#createdMs = clock.monotonicMs();
    this.#createdWallMs = clock.wallMs();
  }

  /** The number of rows in memory. */
  get size(): number {
    return this.#claims.size + this.#rates.size;
  }

  allocate(partitions: number, reports: readonly TenantReport[]): TenantAnswer[] {
    const { calendar } = this.#clock;
    this.#nowMs = this.#clock.monotonicMs() - this.#createdMs;
    this.#rates.advance(calendar === undefined ? this.#nowMs : this.#clock.wallMs() - this.#createdWallMs);
    const accounts = reports.map((report) => this.#receive(report));
    this.#checkAccounts(partitions);
    this.#review();
    this.#shrink();
    this.#rates.wakeDue(SLICE, (tenant) => this.#offer(tenant));
    calendar?.wakeAt(Math.ceil(this.#clock.wallMs() + this.#rates.pauseMs), this.#stopClock);
    let rows = 0;
    return accounts.map((account) => {
      if (account === undefined) return { lender: this.term, status: "unknown", permits: "" };
      if (account.answer !== undefined) return account.answer;
      const permits = this.#permitsFor(account, roomFor(reports.length, rows));
      rows += permits.length / 2;
      const status = !this.#isOpen ? "closed" : account.offers.size + account.recalls.size > 0 ? "more" : "open";
      account.answer = { lender: this.term, status, permits: packRows(permits) };
      return account.answer;
    });
  }

  /** Returns undefined unless the report continues or repeats the newest session of its partition. */
  #receive(report: TenantReport): Account | undefined {
    const account = report.limits === this.signature ? this.#accountOf(report) : undefined;
    if (account === undefined || (report.sequence !== account.sequence && report.sequence !== account.sequence + 1))
      return undefined;
    // Another allocator may have answered the first report too, so only the second one shows that the partition follows
    // this allocator.
    const isComplete = report.isComplete && report.sequence > 0;
    if (isComplete !== account.isComplete || this.#isSilent(account)) this.#unreviewed = Number.POSITIVE_INFINITY;
    account.reportedMs = this.#nowMs;
    if (report.sequence === account.sequence) return account;
    account.sequence = report.sequence;
    account.answer = undefined;
    account.isComplete = isComplete;
    readRows(report.times, (next) => {
      const tenant = next();
      const sinceStartMs = next();
      const pauseMs = next();
      this.#rates.restore(tenant, { sinceStartMs, pauseMs });
      if (pauseMs > 0) this.#recall(tenant, Number.POSITIVE_INFINITY);
    });
    readRows(report.claims, (next) => this.#claim(account, next));
    return account;
  }

  #accountOf({ partition, term, session, sequence, lender }: TenantReport): Account | undefined {
    const known = this.#accounts.get(partition);
    const order = known === undefined ? 1 : term - known.term || session - known.session;
    if (order === 0) return sequence === 0 || lender === this.term ? known : undefined;
    if (order < 0 || sequence > 0) return undefined;
    const progress = { sequence: -1, answer: undefined, reportedMs: this.#nowMs, isComplete: false };
    const account: Account = {
      id: ++this.#lastAccount,
      partition,
      term,
      session,
      ...progress,
      offers: new Fifo(),
      recalls: new Set(),
    };
    this.#accounts.set(partition, account);
    return account;
  }

  #claim({ id, partition }: Account, next: () => number): void {
    const claims = this.#claims;
    const tenant = next();
    const running = next();
    const unused = next();
    const wanted = next();
    const priority = next();
    this.#rates.charge(tenant, next());
    let row = claims.find(tenant, Claim.partition, partition);
    const isUrgent = wanted > 0 && priority > claims.get(row, Claim.priority);
    if (running + unused + wanted > 0) {
      if (row === NO_ROW) row = claims.add(tenant);
      claims.set(
        row,
        Claim.offered,
        claims.get(row, Claim.account) === id ? Math.min(wanted, claims.get(row, Claim.offered)) : 0,
      );
      claims.set(row, Claim.partition, partition);
      claims.set(row, Claim.account, id);
      claims.set(row, Claim.running, running);
      claims.set(row, Claim.unused, unused);
      claims.set(row, Claim.wanted, wanted);
      claims.set(row, Claim.priority, priority);
    } else if (row !== NO_ROW) claims.delete(row);
    this.#offer(tenant);
    // The permits may be with jobs of a low priority, which can wait long for a worker.
    if (isUrgent && unused + claims.get(row, Claim.offered) === 0) this.#recall(tenant, priority);
  }

  /** Divides the free permits of a tenant between the partitions that want some. */
  #offer(tenant: number): void {
    if (!this.#isOpen) return;
    const claims = this.#claims;
    let running = 0;
    let permits = 0;
    let wanted = 0;
    let wantingRow = NO_ROW;
    for (let row = claims.first(tenant); row !== NO_ROW; row = claims.next(row)) {
      running += claims.get(row, Claim.running);
      permits += claims.get(row, Claim.unused) + claims.get(row, Claim.offered);
      const lack = this.#lackOf(row);
      wanted += lack;
      if (lack > 0) wantingRow = row;
    }
    if (wanted === 0) return;
    const permitsMax = Math.min(this.#concurrency - running, permits + wanted);
    const allowed = Math.min(permitsMax, this.#rates.allowed(tenant));
    const isUnrivalled = this.#lackOf(wantingRow) === wanted;
    while (permits < allowed) {
      // A tenant within its limits is usually wanted by one partition at a time.
      const row =
        isUnrivalled && this.#isWaiting(wantingRow)
          ? takeOnlyTurn(claims, wantingRow)
          : takeTurn(claims, tenant, this.#isWaiting);
      if (row === NO_ROW) return;
      const count = Math.min(allowed - permits, this.#lackOf(row));
      if (claims.get(row, Claim.offered) === 0) this.#accountAt(row)?.offers.push(tenant);
      claims.raise(row, Claim.offered, count);
      permits += count;
    }
    if (permits < permitsMax) this.#rates.wakeForNext(tenant, permits);
  }

  /**
   * Takes back the permits of a tenant from the partitions whose jobs have a lower priority. They count until the
   * partitions confirm it.
   */
  #recall(tenant: number, priority: number): void {
    const claims = this.#claims;
    for (let row = claims.first(tenant); row !== NO_ROW; row = claims.next(row)) {
      if (claims.get(row, Claim.priority) >= priority) continue;
      claims.set(row, Claim.offered, 0);
      if (claims.get(row, Claim.unused) > 0) this.#accountAt(row)?.recalls.add(tenant);
    }
    this.#offer(tenant);
  }

  #permitsFor({ partition, offers, recalls }: Account, rowsMax: number): number[] {
    const claims = this.#claims;
    const permits: number[] = [];
    for (const tenant of recalls) {
      recalls.delete(tenant);
      if (permits.push(tenant, RECALL) >= 2 * rowsMax) break;
    }
    while (offers.size > 0 && permits.length < 2 * rowsMax) {
      const tenant = offers.shift() as number;
      const row = claims.find(tenant, Claim.partition, partition);
      const count = claims.get(row, Claim.offered);
      if (count === 0) continue;
      permits.push(tenant, count);
      claims.raise(row, Claim.unused, count);
      claims.raise(row, Claim.wanted, -count);
      claims.set(row, Claim.offered, 0);
    }
    return permits;
  }

  /** Forgets the partitions that have long been silent, and opens when all others have reported what they hold. */
  #checkAccounts(partitions: number): void {
    let complete = 0;
    for (const { partition, reportedMs, isComplete } of this.#accounts.values()) {
      if (this.#nowMs - reportedMs < FORGOTTEN_MS) complete += Number(isComplete);
      else {
        this.#accounts.delete(partition);
        this.#unreviewed = Number.POSITIVE_INFINITY;
      }
    }
    if (this.#isOpen || complete < (this.#nowMs < FORGOTTEN_MS ? partitions : this.#accounts.size)) return;
    this.#isOpen = true;
    this.#unreviewed = Number.POSITIVE_INFINITY;
  }

  /** The claims of a former session count until the next one is complete, because their jobs may still run. */
  #review(): void {
    const claims = this.#claims;
    this.#unreviewed = Math.min(this.#unreviewed, claims.size);
    for (let left = SLICE; left > 0 && this.#unreviewed > 0; left--) {
      const row = --this.#unreviewed;
      const tenant = claims.tenantAt(row);
      if (
        this.#accountAt(row) === undefined &&
        this.#accounts.get(claims.get(row, Claim.partition))?.isComplete !== false
      )
        claims.delete(row);
      this.#offer(tenant);
    }
  }

  #shrink(): void {
    if (this.#nowMs - this.#shrunkMs < SHRINK_MS) return;
    this.#shrunkMs = this.#nowMs;
    this.#claims.shrink();
    this.#rates.shrink();
  }

  readonly #isWaiting = (row: number): boolean => {
    const account = this.#lackOf(row) > 0 ? this.#accountAt(row) : undefined;
    return account?.isComplete === true && !this.#isSilent(account);
  };

  #lackOf(row: number): number {
    return this.#claims.get(row, Claim.wanted) - this.#claims.get(row, Claim.offered);
  }

  #isSilent({ reportedMs }: Account): boolean {
    return this.#nowMs - reportedMs >= ALLOCATION_MS;
  }

  /** Returns undefined for the claim of a former session. */
  #accountAt(row: number): Account | undefined {
    const account = this.#accounts.get(this.#claims.get(row, Claim.partition));
    return account?.id === this.#claims.get(row, Claim.account) ? account : undefined;
  }
}
