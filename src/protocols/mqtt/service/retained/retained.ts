import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import { QuireError } from "../../../../base/errors.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import { KIB, limits } from "../../../../base/limits.ts";
import { filterInTurns } from "../../../../base/scheduler/long-lists.ts";
import { shown } from "../../../../base/shown.ts";
import type { TopicPartition } from "../../../../core/cluster/view.ts";
import { mapSome } from "../../../../server/routing/map-some.ts";
import type { CountDropped } from "../../model/losses.ts";
import type { StoredMessage } from "../../model/message.ts";
import { recordOfMessage } from "../../model/message-record.ts";
import { filterProblem, hasWildcard, isShared, nameProblem, sizeProblem } from "../../model/names.ts";
import { mqttOf } from "../../state/mappings/mqtt-mappings.ts";
import { keyOf } from "../../state/retained/name-table.ts";
import { type Copy, copyOfMessage, messageOfValue } from "../../state/retained/retained-entry.ts";
import type { LeaderCall, LeaderCalls } from "../leader-calls-port.ts";
import type { Mappings, Source } from "../mappings-port.ts";
import type { MqttRouting } from "../mqtt-routing.ts";
import type { RetainedMessages, RetainedPage, RetainedQuery } from "../retained-port.ts";
import { Arrivals } from "./arrivals.ts";
import type { LedSource } from "./led-source.ts";
import { LedSources } from "./led-sources.ts";
import { homeOfKey, inSteps } from "./mover.ts";
import { type PageAnswer, type PageRequest, type RetainedCalls, type RetainedUsage, toSent } from "./retained-calls.ts";

export interface RetainedListing {
  /** Absent for all names, including those that begin with `$`. */
  readonly filter?: string | undefined;
  /** `next` of the previous page. Empty for the first page. */
  readonly after: string;
  readonly countMax: number;
}

/**
 * Requests and answers carry the sender's version of the mappings, and a receiver with an older one catches up first.
 */
interface Versioned<Content> {
  readonly version: number;
  readonly content: Content;
}

const SOURCES_AT_A_TIME = 16;
/** A listing returns an empty page after this many requests without a match. */
const EMPTY_REQUESTS_MAX = 64;

/**
 * The retained messages of the cluster. `state/retained/README.md` has the design. All methods throw a `QuireError` if
 * a leader does not answer.
 */
export class Retained implements RetainedMessages {
  readonly #routing: MqttRouting;
  readonly #mappings: Mappings;
  readonly #calls: RetainedCalls;
  readonly #lookups: Lookups;
  readonly #led: LedSources;

  constructor(
    routing: MqttRouting,
    {
      mappings,
      calls,
      dropped,
    }: { readonly mappings: Mappings; readonly calls: LeaderCalls; readonly dropped: CountDropped },
  ) {
    this.#routing = routing;
    this.#mappings = mappings;
    this.#calls = {
      page: this.#define(calls, "page", async (led, request) => (await led.pages([request]))[0] as PageAnswer, {
        copies: [],
        next: undefined,
      }),
      lookup: this.#define(calls, "lookup", (led, requests) => led.pages(requests), []),
      delete: this.#define(calls, "delete", (led, range) => led.delete(range), { count: 0, next: undefined }),
      adopt: this.#define(calls, "adopt", (led, request) => led.adopt(request), "elsewhere"),
      locate: this.#define(calls, "locate", (led, records) => led.locate(records), null),
      settle: this.#define(calls, "settle", (led) => led.settle(), true),
      usage: this.#define(calls, "usage", (led) => led.usage(), { count: 0, bytes: 0 }),
    };
    this.#lookups = new Lookups(this.#calls.lookup);
    this.#led = new LedSources({
      routing,
      mappings,
      dropped,
      calls: this.#calls,
      arrivals: new Arrivals(routing.view, this.#calls),
    });
  }

  page({ source, filter, before, after, countMax }: RetainedQuery): Promise<RetainedPage> {
    return this.#page(source, { filter, before, after, countMax });
  }

  /** Like `list`, for all names of one source. `after` is a name. */
  pageOfAll(source: Source, after: string, countMax: number): Promise<RetainedPage> {
    return this.#page(source, { after, countMax });
  }

  /**
   * Lists messages source by source, and within a source by name. A page may be short or empty although more follow.
   *
   * @throws QuireError INVALID_NAME for the filter; INVALID_FIELD for `after`; CONFLICT if the mappings have changed
   *   since the first page
   */
  async list({ filter, after, countMax }: RetainedListing): Promise<RetainedPage> {
    const sources = await this.#sourcesOf(filter);
    const start = after === "" ? { version: this.#version, id: 0, name: "" } : parseCursor(after);
    const rest = sources.filter(({ id }) => id >= start.id).sort((a, b) => a.id - b.id);
    let name = rest[0]?.id === start.id ? start.name : "";
    let messages: readonly StoredMessage[] = [];
    for (
      let requests = 0;
      rest[0] !== undefined && messages.length === 0 && requests < EMPTY_REQUESTS_MAX;
      requests++
    ) {
      const page = await this.#page(rest[0], { filter, after: name, countMax });
      messages = page.messages;
      // The source waits for a move.
      if (page.next === name) break;
      if (page.next === undefined) rest.shift();
      name = page.next ?? "";
    }
    if (start.version !== this.#version) throw mappingsChanged();
    return { messages, next: rest[0] && `${start.version}:${rest[0].id}:${name}` };
  }

  /**
   * Deletes the messages that match a filter, and returns their number, which a failover may make too low. Subscribers
   * are not told.
   *
   * @throws QuireError INVALID_NAME; CONFLICT if the mappings change meanwhile; the reason of the signal
   */
  async delete(filter: string, signal?: AbortSignal): Promise<number> {
    const sources = await this.#sourcesOf(filter);
    const version = this.#version;
    let deleted = 0;
    await mapSome(sources, SOURCES_AT_A_TIME, async ({ id }) => {
      for (let after: string | undefined = ""; after !== undefined;) {
        signal?.throwIfAborted();
        const { count, next } = await this.#calls.delete(id, { filter, after });
        deleted += count;
        after = next;
      }
    });
    if (version !== this.#version) throw mappingsChanged();
    return deleted;
  }

  /**
   * Stores restored messages without publishing them, and returns how many it has stored. A name keeps a message that
   * was written after the timestamp of the restored one, or after `acceptedMs` if that is given. Idempotent.
   *
   * @throws QuireError INVALID_NAME, RECORD_TOO_LARGE, DISK_FULL; CONFLICT if the mappings change meanwhile
   */
  async put(messages: readonly Omit<StoredMessage, "offset">[], acceptedMs?: number): Promise<number> {
    const lane = this.#routing.scheduler.of({});
    const copies = new Map<string, Copy>();
    await lane.each(messages, (message) =>
      copies.set(message.name, this.#copyOf({ ...message, retain: true, offset: -1 }, acceptedMs)),
    );
    const homeOf = ({ key }: Copy): Source | undefined => homeOfKey(this.#mappings, key);
    await this.#mappings.catchUp();
    const homeless = await filterInTurns(lane, copies.values(), (copy) => homeOf(copy) === undefined);
    if (homeless.length > 0) await this.#mappings.prepare();
    const byHome = new Map<Source | undefined, Copy[]>();
    await lane.each(copies.values(), (copy) => {
      const home = homeOf(copy);
      byHome.getOrInsert(home, []).push(copy);
    });
    let stored = 0;
    await mapSome([...byHome], SOURCES_AT_A_TIME, async ([home, all]) => {
      for (const some of inSteps(all, ({ key, value }) => key.length + value.length)) {
        const outcome = home && (await this.#calls.adopt(home.id, { copies: some.map(toSent), isRestore: true }));
        if (typeof outcome !== "number") throw mappingsChanged();
        stored += outcome;
      }
    });
    return stored;
  }

  /** Gives restored messages the offsets of their records, if these are among the given ones of their home. */
  async locate({ id }: Source, messages: readonly StoredMessage[]): Promise<void> {
    const last = new Map(
      messages.map(({ name, offset, timestampMs }) => [name, { key: keyOf(name), offset, timestampMs }]),
    );
    for (const some of inSteps([...last.values()], ({ key }) => key.length)) await this.#calls.locate(id, some);
  }

  /**
   * Resolves when all retained messages are at their homes, by the mappings that were committed before the call. The
   * signal ends only the wait.
   */
  async awaitMoves(signal?: AbortSignal): Promise<void> {
    await mapSome(await this.#sourcesOf(undefined), SOURCES_AT_A_TIME, async ({ id }) => {
      while (!(await this.#calls.settle(id, undefined))) signal?.throwIfAborted();
    });
  }

  /**
   * Returns the totals of the cluster. They include expired messages until their removal, and may count a moving
   * message twice or not at all.
   */
  async usage(): Promise<RetainedUsage> {
    const all = await mapSome(await this.#sourcesOf(undefined), SOURCES_AT_A_TIME, ({ id }) =>
      this.#calls.usage(id, undefined),
    );
    return { count: sumOf(all, ({ count }) => count), bytes: sumOf(all, ({ bytes }) => bytes) };
  }

  /** Like `usage`, for each partition that this broker leads. */
  localUsage(): (TopicPartition & RetainedUsage)[] {
    return this.#led.all().map(({ store: { at, state } }) => ({ ...at, count: state.count, bytes: state.bytes }));
  }

  close(): void {
    this.#led.close();
  }

  get #version(): number {
    return mqttOf(this.#routing.view).version;
  }

  async #page({ id }: Source, request: PageRequest): Promise<RetainedPage> {
    const { filter = "#", before } = request;
    const isLookup = before !== undefined && !hasWildcard(filter);
    const { copies, next } = await (isLookup ? this.#lookups.page(id, request) : this.#calls.page(id, request));
    const { records } = this.#routing.mqttBroker;
    return {
      messages: copies.flatMap(
        ({ value, offset }) => messageOfValue(records, Buffer.from(value, "base64"), offset) ?? [],
      ),
      next,
    };
  }

  async #sourcesOf(filter: string | undefined): Promise<readonly Source[]> {
    const problem =
      filter !== undefined &&
      (isShared(filter)
        ? "is a shared subscription; leave out $share/GROUP/"
        : (filterProblem(filter) ?? sizeProblem(filter)));
    if (problem) throw new QuireError("INVALID_NAME", `the filter ${shown(filter)} ${problem}`);
    await this.#mappings.catchUp();
    return filter === undefined ? this.#mappings.sources() : this.#mappings.sourcesOf(filter);
  }

  #copyOf(message: StoredMessage, acceptedMs = message.timestampMs): Copy {
    const { name, clientId, timestampMs } = message;
    const { mqttBroker, time } = this.#routing;
    const problem = nameProblem(name) ?? sizeProblem(name);
    if (problem !== undefined) throw new QuireError("INVALID_NAME", `the MQTT topic ${shown(name)} ${problem}`);
    const record = mqttBroker.records.encode({
      ...recordOfMessage(message, clientId, timestampMs),
      timestampDeltaMs: 0,
    });
    if (record.length > limits.largeBatchBytes) {
      throw new QuireError(
        "RECORD_TOO_LARGE",
        `the message of ${shown(name)} has ${record.length} bytes; ` +
          `the limit is ${limits.largeBatchBytes}: leave it out`,
      );
    }
    return copyOfMessage(message, record, Math.max(0, Math.min(Math.floor(acceptedMs) || 0, time.now().latestMs)));
  }

  /** @param ifDeleted the answer for a partition whose topic was deleted */
  #define<Request, Answer>(
    calls: LeaderCalls,
    kind: string,
    handle: (led: LedSource, request: Request) => Promise<Answer>,
    ifDeleted: NoInfer<Answer>,
  ): LeaderCall<Request, Answer> {
    const ask = calls.define<Versioned<Request>, Versioned<Answer>>(
      `retained-${kind}`,
      async (id, { version, content }) => {
        // The default topic becomes a source without a new version.
        if (this.#led.of(id).source === undefined || version > this.#version) await this.#mappings.catchUp();
        return { content: await handle(this.#led.of(id), content), version: this.#version };
      },
    );
    return async (id, request) => {
      try {
        const { version, content } = await ask(id, { version: this.#version, content: request });
        if (version > this.#version) await this.#mappings.catchUp();
        return content;
      } catch (thrown) {
        if (thrown instanceof QuireError && this.#routing.view.partitionOf(id) === undefined) return ifDeleted;
        throw thrown;
      }
    };
  }
}

const mappingsChanged = (): QuireError =>
  new QuireError("CONFLICT", "the MQTT mappings have changed, which moves retained messages; begin again");

function parseCursor(cursor: string): { readonly version: number; readonly id: number; readonly name: string } {
  const [, version, id, name] = /^(\d+):(\d+):(.*)$/s.exec(cursor) ?? [];
  if (name !== undefined) return { version: Number(version), id: Number(id), name };
  const description = `${shown(cursor)} is no position in a list of retained messages; pass that of the previous page`;
  throw new QuireError("INVALID_FIELD", description, { fields: [{ field: "after", description }] });
}

const FILTERS_MAX = 256;
const FILTER_CHARS_MAX = 64 * KIB;

interface Batch {
  readonly requests: PageRequest[];
  readonly answers: Promise<readonly PageAnswer[]>;
  chars: number;
}

/** Joins the simultaneous requests for single MQTT topics, because a request costs far more than a lookup. */
class Lookups {
  readonly #ask: RetainedCalls["lookup"];
  readonly #open = new Map<ReplicaSetId, Batch>();

  constructor(ask: RetainedCalls["lookup"]) {
    this.#ask = ask;
  }

  /** @throws QuireError */
  async page(source: ReplicaSetId, request: PageRequest): Promise<PageAnswer> {
    const batch = this.#open.get(source) ?? this.#begin(source);
    const at = batch.requests.push(request) - 1;
    batch.chars += request.filter?.length ?? 0;
    if (at + 1 === FILTERS_MAX || batch.chars >= FILTER_CHARS_MAX) this.#open.delete(source);
    // A deleted source has no answers.
    return (await batch.answers)[at] ?? { copies: [], next: undefined };
  }

  #begin(source: ReplicaSetId): Batch {
    const requests: PageRequest[] = [];
    const answers = Promise.resolve().then(() => {
      if (this.#open.get(source)?.requests === requests) this.#open.delete(source);
      return this.#ask(source, requests);
    });
    const batch = { requests, answers, chars: 0 };
    this.#open.set(source, batch);
    return batch;
  }
}
