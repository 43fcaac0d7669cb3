import { Busiest, type LoadRates, SOURCES_MAX } from "../../../base/load/busiest.ts";
import type { LoadClient, LoadSource } from "../../../base/load/load-source.ts";
import type { Clock, Timer } from "../../../base/ports.ts";
import type { Lane, Scheduler } from "../../../base/scheduler/scheduler.ts";
import { delay } from "../../../base/waiting.ts";
import { backgroundAccounts, clientAccounts, LoadSample, type NamedAccount } from "./load-sample.ts";

export interface LoadMeterOptions {
  readonly scheduler: Pick<Scheduler, "loads">;
  /** Returns undefined for a connection that has closed. */
  readonly clientOf: (id: string) => Omit<LoadClient, "user"> | undefined;
  readonly clock: Clock;
  readonly lane: Pick<Lane, "each">;
}

/** The first report measures for this time, and all requests share a report for this time. */
const REPORT_MS = 1_000;
/** While reports are requested, their rates cover one to two of these periods. */
const SAMPLE_MS = 5_000;
/** Without a request for this time, the samples are dropped. */
const UNUSED_MS_MAX = 15_000;

/**
 * Turns the scheduler's totals into rates, and finds the busiest sources of this broker. It measures only while
 * somebody asks, because a broker can have 100,000 connections.
 */
export class LoadMeter {
  readonly #options: LoadMeterOptions;
  #older: LoadSample | undefined;
  #newer: LoadSample | undefined;
  #report: Promise<LoadSource[]> | undefined;
  /** Infinite while a measurement runs. */
  #freshUntilMs = 0;
  #unused: Timer | undefined;

  constructor(options: LoadMeterOptions) {
    this.#options = options;
  }

  report(): Promise<LoadSource[]> {
    const { clock } = this.#options;
    if (this.#report !== undefined && clock.monotonicMs() < this.#freshUntilMs) return this.#report;
    this.#unused?.cancel();
    this.#freshUntilMs = Number.POSITIVE_INFINITY;
    this.#report = this.#measure().finally(() => {
      this.#freshUntilMs = clock.monotonicMs() + REPORT_MS;
      this.#unused = clock.after(UNUSED_MS_MAX, () => {
        this.#older = undefined;
        this.#newer = undefined;
      });
    });
    return this.#report;
  }

  async #measure(): Promise<LoadSource[]> {
    const { clock, lane, clientOf } = this.#options;
    const since = this.#older ?? (await this.#firstSample());
    const newer = this.#newer ?? since;
    const nowMs = clock.monotonicMs();
    const next = nowMs - newer.atMs >= SAMPLE_MS ? new LoadSample(nowMs) : undefined;
    const list = () => new Busiest<NamedAccount & LoadRates>(SOURCES_MAX);
    const busiest = { user: list(), connection: list(), background: list() };
    await lane.each(this.#accounts(), (named) => {
      next?.record(named.account);
      const rates = since.ratesOf(named.account, nowMs);
      if (rates !== undefined) busiest[named.kind].add({ ...named, ...rates });
    });
    [this.#older, this.#newer] = next === undefined ? [since, newer] : [newer, next];
    return Object.values(busiest)
      .flatMap((ofKind) => ofKind.list())
      .flatMap(({ account: _, user, ...source }): LoadSource[] => {
        if (source.kind !== "connection") return [source];
        const client = clientOf(source.name);
        if (client === undefined) return [];
        const { nodeId, protocol, address, clientId } = client;
        return [{ ...source, client: { nodeId, protocol, address, clientId, user } }];
      });
  }

  async #firstSample(): Promise<LoadSample> {
    const { clock, lane } = this.#options;
    const sample = new LoadSample(clock.monotonicMs());
    await lane.each(this.#accounts(), ({ account }) => sample.record(account));
    await delay(clock, REPORT_MS);
    return sample;
  }

  *#accounts(): Generator<NamedAccount> {
    const loads = this.#options.scheduler.loads();
    yield* backgroundAccounts(loads);
    yield* clientAccounts(loads);
  }
}
