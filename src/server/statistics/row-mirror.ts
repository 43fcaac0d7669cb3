import { QuireError } from "../../base/errors.ts";
import type { Clock } from "../../base/ports.ts";
import type { Lane } from "../../base/scheduler/scheduler.ts";
import { runSliced, type Sliced, scan } from "../../base/scheduler/sliced.ts";
import type {
  BrokerReport,
  QueueGroupReport,
  RowsCursor,
  RowsPage,
  TopicReport,
} from "../../core/links/broker-report.ts";
import { AgingReport } from "./aging-report.ts";

/** Enough for several times the largest cluster. It ends the reading of a feed that grows faster than it is read. */
const PAGES_MAX = 1_000;

/** The requests to one other broker. */
export interface RowSource {
  report(after: RowsCursor): Promise<BrokerReport & { readonly rows: RowsPage }>;
  page(after: RowsCursor): Promise<RowsPage>;
}

/** The copy of another broker's `RowFeed`. */
export class RowMirror {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #lane: Lane;
  readonly #topics = new Map<string, TopicReport>();
  readonly #queues = new Map<number, AgingReport>();
  #reading: Promise<BrokerReport> | undefined;
  #cursor: RowsCursor = { epoch: "", serial: 0 };

  constructor(clock: Pick<Clock, "monotonicMs">, lane: Lane) {
    this.#clock = clock;
    this.#lane = lane;
  }

  /** Returns the broker's report with all rows. After a failure, the next call continues at the same place. */
  read(source: RowSource): Promise<BrokerReport> {
    this.#reading ??= this.#read(source).finally(() => {
      this.#reading = undefined;
    });
    return this.#reading;
  }

  async #read(source: RowSource): Promise<BrokerReport> {
    const { rows, ...report } = await source.report(this.#cursor);
    for (let [page, count] = [rows, 1]; this.#apply(page); count++) {
      if (count === PAGES_MAX) throw new QuireError("NOT_READY", "a broker's statistics change too fast to be read");
      await this.#lane.turn();
      page = await source.page(this.#cursor);
    }
    return { ...report, ...(await runSliced(this.#lane, this.#list())) };
  }

  /** Returns whether more pages follow. */
  #apply({ epoch, serial, hasMore, topics, queues, deletedTopics, deletedQueues }: RowsPage): boolean {
    if (epoch !== this.#cursor.epoch) {
      this.#topics.clear();
      this.#queues.clear();
    }
    this.#cursor = { epoch, serial };
    const atMs = this.#clock.monotonicMs();
    for (const row of topics) this.#topics.set(row.topic, row);
    for (const row of queues) this.#queues.set(row.id, new AgingReport(row, atMs));
    for (const topic of deletedTopics) this.#topics.delete(topic);
    for (const id of deletedQueues) this.#queues.delete(id);
    return hasMore;
  }

  *#list(): Sliced<Pick<BrokerReport, "topics" | "queues">> {
    const nowMs = this.#clock.monotonicMs();
    const queues: QueueGroupReport[] = [];
    yield* scan(this.#queues.values(), (aging) => queues.push(aging.at(nowMs)));
    return { topics: [...this.#topics.values()], queues };
  }
}
