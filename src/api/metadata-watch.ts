import { maySee } from "../base/call-context.ts";
import { limits, MIB } from "../base/limits.ts";
import type { ServerStream, StreamHandler } from "../server/listener/grpc/server-stream.ts";
import type { WatchMetadataResponse } from "../wire/generated/messages.ts";
import type { Init } from "../wire/messages/messages.ts";
import type { Edge } from "./edge.ts";
import type { MetadataChange, MetadataFeed, SharedMessage } from "./metadata-feed.ts";
import { bytesOfParts, metadata, metadataDelta } from "./metadata-messages.ts";
import { type Selection, SLICE_BYTES, snapshotPage, type TopicPage } from "./metadata-pages.ts";
import { visibleTopics } from "./security/visible-topics.ts";

const WRITE_BYTES_MAX = MIB;
/** The approximate size of all brokers in a snapshot, for a cluster of about 20 brokers. */
const BROKERS_BYTES = 1_000;
/**
 * This stream has more heartbeats than others, by default one per second. A client learns of new leaders only here, so
 * it must notice soon that this broker hangs. A heartbeat costs far less than the health check that it saves.
 */
const HEARTBEATS_PER_INTERVAL = 5;

/**
 * A WatchMetadata stream, which sends a snapshot and then the changes. For a slow client, the names of changed topics
 * are kept instead of messages. A message is created only when it can be sent, from the state at that time.
 */
export class MetadataWatch implements StreamHandler {
  readonly #edge: Edge;
  readonly #feed: MetadataFeed;
  readonly #selection: Selection;
  /** Whether the stream describes a topic. Undefined if it describes all topics. */
  readonly #includes: ((name: string) => boolean) | undefined;
  readonly #stream: ServerStream<Init<WatchMetadataResponse>>;
  readonly #unwatch: () => void;
  /**
   * The topic name after which the next page of the snapshot begins. Empty before the first page, undefined after the
   * last one.
   */
  #next: string | undefined = "";
  readonly #unsentTopics = new Set<string>();
  #areBrokersUnsent = false;
  #isPaused = false;

  constructor(edge: Edge, feed: MetadataFeed, selection: Selection, stream: ServerStream<Init<WatchMetadataResponse>>) {
    this.#edge = edge;
    this.#feed = feed;
    this.#selection = selection;
    const { context } = stream;
    const names = selection && new Set(selection);
    const isAll = names === undefined && context.permissions === undefined;
    this.#includes = isAll ? undefined : (name) => (names?.has(name) ?? true) && maySee(context, "topic", name);
    this.#stream = stream;
    this.#unwatch = feed.watch((change) => this.#changed(change));
    context.permissions?.watch(() => this.#restart());
    stream.serve(this, WRITE_BYTES_MAX);
    stream.onSilence(edge.limits.streamHeartbeatMs / HEARTBEATS_PER_INTERVAL, () =>
      this.#write({ message: { change: "heartbeat", heartbeat: {} }, bytes: 0 }),
    );
    this.#catchUp();
  }

  writable(): void {
    this.#catchUp();
  }

  closed(): void {
    this.#unwatch();
  }

  #changed(change: MetadataChange): void {
    const { view } = this.#edge;
    const { all, brokers, controller } = change;
    if (all) return this.#restart();
    const relevant = this.#includes === undefined ? change : { brokers, ...selected(change, this.#includes) };
    const hasTopics = relevant.topics.size + relevant.leaders.size > 0;
    if (!hasTopics && !brokers && !controller) return;
    for (const name of relevant.topics) this.#seekLeaders(name);
    for (const [name, partitions] of relevant.leaders) this.#seekLeaders(name, partitions);
    if (!this.#isBehind && this.#stream.writable && bytesOfParts(view, relevant) <= limits.responseBytes) {
      this.#write(relevant === change ? change.delta() : metadataDelta(view, relevant));
      return;
    }
    for (const name of [...relevant.topics, ...relevant.leaders.keys()]) this.#unsentTopics.add(name);
    this.#areBrokersUnsent ||= brokers || controller;
    this.#catchUp();
  }

  /**
   * A client sends nothing to a partition without a leader, and waits for this stream instead. The elections of the
   * topics that it has named must therefore come early.
   */
  #seekLeaders(name: string, partitions?: readonly number[]): void {
    const { view } = this.#edge;
    const assignments = this.#selection === undefined ? [] : (view.topic(name)?.assignments ?? []);
    for (const { replicaSetId } of partitions?.flatMap((at) => assignments[at] ?? []) ?? assignments)
      if (view.standIn?.(replicaSetId) === undefined) view.seekLeader(replicaSetId);
  }

  /** Sends a new snapshot. */
  #restart(): void {
    this.#next = "";
    this.#unsentTopics.clear();
    this.#catchUp();
  }

  get #isBehind(): boolean {
    return this.#next !== undefined || this.#unsentTopics.size > 0 || this.#areBrokersUnsent;
  }

  /** Sends one message in each turn of the event loop. */
  #catchUp(): void {
    if (this.#isPaused || !this.#stream.writable || !this.#isBehind) return;
    if (this.#next === undefined) this.#sendUnsent();
    else this.#sendPage(this.#next);
    if (!this.#isBehind) return;
    this.#isPaused = true;
    this.#edge.clock.soon(() => {
      this.#isPaused = false;
      this.#catchUp();
    });
  }

  /** Sends one page of the snapshot. Only the first page is a `snapshot` message. The others are `delta` messages. */
  #sendPage(after: string): void {
    const { view, limits: edgeLimits } = this.#edge;
    const toMessage = (page: TopicPage): SharedMessage => {
      // A topic that the caller may not see counts as missing, and a delta must not describe it.
      const names = [
        ...page.topics.map(({ name }) => name),
        ...page.missing.filter((name) => view.topic(name) === undefined),
      ];
      if (after !== "") return metadataDelta(view, { topics: names, leaders: [], brokers: false });
      const bytes = BROKERS_BYTES + bytesOfParts(view, { topics: names, leaders: [] });
      return { message: { change: "snapshot", snapshot: metadata(view, page, edgeLimits) }, bytes };
    };
    if (this.#includes === undefined) {
      const page = this.#feed.page(after, toMessage);
      this.#next = page.next;
      this.#write(page);
    } else {
      // Filtering the whole list for each page would take quadratic time.
      const visible = visibleTopics(view, this.#stream.context);
      const page = snapshotPage(
        { topics: () => view.topics(), topic: (name) => visible.topic(name) },
        this.#selection,
        after,
      );
      this.#next = page.next;
      for (const { name } of page.topics) this.#seekLeaders(name);
      this.#write(toMessage(page));
    }
  }

  #sendUnsent(): void {
    const { view } = this.#edge;
    const names: string[] = [];
    let bytes = 0;
    for (const name of this.#unsentTopics) {
      bytes += bytesOfParts(view, { topics: [name], leaders: [] });
      if (names.length > 0 && bytes > SLICE_BYTES) break;
      this.#unsentTopics.delete(name);
      names.push(name);
    }
    const delta = metadataDelta(view, { topics: names, leaders: [], brokers: this.#areBrokersUnsent });
    this.#areBrokersUnsent = false;
    this.#write(delta);
  }

  #write({ message, bytes }: SharedMessage): void {
    this.#stream.write(message, bytes);
  }
}

const selected = (
  { topics, leaders }: MetadataChange,
  includes: (name: string) => boolean,
): Pick<MetadataChange, "topics" | "leaders"> => ({
  topics: new Set([...topics].filter(includes)),
  leaders: new Map([...leaders].filter(([name]) => includes(name))),
});
