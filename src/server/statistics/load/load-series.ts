import { Busiest, type LoadRates, weightOf } from "../../../base/load/busiest.ts";
import { shownUser } from "../../../base/load/load-source.ts";
import type { Clock, Metrics } from "../../../base/ports.ts";
import type { Load } from "../../../base/scheduler/account.ts";
import type { Lane, Scheduler } from "../../../base/scheduler/scheduler.ts";
import { backgroundAccounts, clientAccounts, LoadSample, type NamedAccount } from "./load-sample.ts";

export interface LoadSeriesOptions {
  readonly scheduler: Pick<Scheduler, "loads">;
  readonly clock: Pick<Clock, "monotonicMs">;
  readonly lane: Pick<Lane, "each">;
}

/** The number of users, and of connections, that have time series. */
const NAMED_MAX = 10;
/**
 * The share of a core from which a connection gets time series, or a user replaces another. Quiet clients that come and
 * go would otherwise create new series at every scrape.
 */
const WEIGHT_MIN = 0.01;
/** Scrapes within this time share one choice. */
const CHOICE_MS_MIN = 5_000;
const IDLE: LoadRates = { busy: 0, operations: 0, waiting: 0 };

/**
 * Exports the scheduler's totals as counters. Each scrape chooses the users and connections for the next one, in
 * slices. A chosen one stays until it ends or busier ones replace it, so that its series have no gaps.
 */
export class LoadSeries {
  readonly #options: LoadSeriesOptions;
  #sample: LoadSample;
  #named: readonly NamedAccount[] = [];
  #isChoosing = false;

  constructor(options: LoadSeriesOptions) {
    this.#options = options;
    this.#sample = new LoadSample(options.clock.monotonicMs());
  }

  exportTo(metrics: Metrics): void {
    metrics.total("quire_load_busy_seconds_total", (report) => {
      for (const [labels, { busyMs }] of this.#series()) report(busyMs / 1_000, labels);
    });
    metrics.total("quire_load_operations_total", (report) => {
      for (const [labels, { work }] of this.#series()) report(work, labels);
    });
    metrics.total("quire_load_waiting_seconds_total", (report) => {
      for (const [labels, { waitedMs }] of this.#series()) report(waitedMs / 1_000, labels);
      void this.#choose();
    });
  }

  *#series(): Generator<readonly [{ kind: string; name: string }, Load]> {
    const loads = this.#options.scheduler.loads();
    yield [{ kind: "clients", name: "all" }, loads.clients];
    for (const { kind, name, account } of [...backgroundAccounts(loads), ...this.#named])
      yield [{ kind, name: shownUser(name) }, account];
  }

  async #choose(): Promise<void> {
    const { scheduler, clock, lane } = this.#options;
    const next = new LoadSample(clock.monotonicMs());
    if (this.#isChoosing || next.atMs - this.#sample.atMs < CHOICE_MS_MIN) return;
    this.#isChoosing = true;
    const former = new Set(this.#named.map(({ account }) => account));
    const hasRoomForUser = this.#named.filter(({ kind }) => kind === "user").length < NAMED_MAX;
    const list = () => new Busiest<NamedAccount & LoadRates>(NAMED_MAX);
    const users = list();
    const connections = list();
    await lane.each(clientAccounts(scheduler.loads()), (named) => {
      next.record(named.account);
      const rates = this.#sample.ratesOf(named.account, next.atMs) ?? IDLE;
      const fillsRoom = hasRoomForUser && named.kind === "user" && rates !== IDLE;
      if (fillsRoom || weightOf(rates) >= WEIGHT_MIN || former.has(named.account))
        (named.kind === "user" ? users : connections).add({ ...named, ...rates });
    });
    // A connection has an account for each of its users, and Prometheus refuses two series with the same labels.
    const distinct = connections.list().filter(({ name }, at, all) => all.findIndex((one) => one.name === name) === at);
    this.#named = [...users.list(), ...distinct];
    this.#sample = next;
    this.#isChoosing = false;
  }
}
