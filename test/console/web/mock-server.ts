/** Serves the console's page, and answers its requests for a `MockCluster`. */

import { createReadStream, existsSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { extname, join } from "node:path";
import type { BrokerStatistics, ClusterLoad, ConnectionPage, TransactionList } from "../../../src/client/index.ts";
import { clientRows } from "../../../src/console/api/client-rows.ts";
import type {
  Acknowledgement,
  ClusterAnswer,
  PlaygroundAnswer,
  ResetAnswer,
  SearchLine,
  SessionAnswer,
} from "../../../src/console/api/messages.ts";
import { SECURITY_HEADERS } from "../../../src/console/server/console-server.ts";
import { MockCluster, type Scenario } from "./mock-cluster.ts";
import { readQueues } from "./mock-queues.ts";
import { mockTraffic } from "./mock-traffic.ts";

const PAGE = join(process.cwd(), "dist/src/console/web");
const TYPES: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript",
  ".css": "text/css",
  ".svg": "image/svg+xml",
};

export interface MockOptions {
  readonly scenario?: Scenario;
  readonly readOnly?: boolean;
  readonly playground?: boolean;
  readonly now?: () => number;
  readonly httpAddresses?: Readonly<Record<number, string>>;
  /** Searches go on until the browser closes their requests. */
  readonly endlessSearch?: boolean;
  /** Replaces values of the brokers, in the order of their ids. */
  readonly brokers?: readonly Partial<BrokerStatistics>[];
  readonly transactions?: TransactionList;
  /** The dead half messages of the topic `orders`. */
  readonly halfMessages?: readonly object[];
  readonly connections?: ConnectionPage;
  readonly load?: ClusterLoad;
  /** The AMQP objects by their kind, and the one answer for `details`. */
  readonly amqp?: Readonly<Record<string, readonly object[]>>;
}

export interface MockServer {
  readonly url: string;
  /** The changes that the page has asked for: path and body. */
  readonly changes: readonly { readonly path: string; readonly body: unknown }[];
  /** The number of searches that are under way. */
  readonly searches: number;
  /** Sends a new record of partition 7 to the searches that are under way. */
  arrive(offset: number): void;
  /** Breaks off the answers that are under way. */
  close(): void;
}

/**
 * The one HTTP server of this process. It passes each request to the newest mock.
 *
 * With another port for each test, Chromium would start another process for the page. The server never closes a new
 * connection either: if the previous page opened it, Chromium may use it for the next page, and then fails with
 * ERR_SOCKET_NOT_CONNECTED without a retry.
 */
const server = createServer().unref();
await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));

export function startMockServer(options: MockOptions = {}): MockServer {
  const { scenario = "busy", now = Date.now } = options;
  const cluster = new MockCluster(scenario, now);
  const changes: { path: string; body: unknown }[] = [];
  const searches = new Set<ServerResponse>();
  const unfinished = new Set<ServerResponse>();
  server.removeAllListeners("request");
  server.on("request", (request, response) => {
    unfinished.add(response);
    response.once("close", () => unfinished.delete(response));
    const url = new URL(request.url ?? "/", "http://console");
    if (!url.pathname.startsWith("/api/")) return serveFile(url.pathname, response);
    const path = url.pathname.slice("/api".length).split("/").slice(1).map(decodeURIComponent);
    if (path[0] === "playground" && path[1] === "acknowledgements") return acknowledge(response);
    if (request.method === "POST") {
      void bodyOf(request).then((body) => {
        changes.push({ path: path.join("/"), body });
        json(response, answerChange(path, body));
      });
      return;
    }
    if (path[0] === "topics" && path[2] === "records" && path.length === 3) {
      searches.add(response);
      response.once("close", () => searches.delete(response));
      return search(cluster, url.searchParams, response, options.endlessSearch ?? false);
    }
    if (path[0] === "transactions") return json(response, options.transactions ?? NO_TRANSACTIONS);
    if (path.at(-1) === "half-messages") return json(response, readHalfMessages(path, options));
    if (path[0] === "amqp") {
      if (path[1] === "object") return json(response, options.amqp?.["details"]?.[0]);
      const items = options.amqp?.[url.searchParams.get("kind") ?? "vhost"] ?? [];
      return json(response, path.length === 1 ? { vhosts: items } : { items, total: items.length });
    }
    if (path[0] === "load") return json(response, options.load);
    if (path[0] === "connections" || path[0] === "client-connections") return json(response, options.connections);
    if (path[0] === "clients") {
      const items = clientRows(options.connections?.items ?? [], { order: "age", contains: "" });
      return json(response, { ...options.connections, items, total: items.length });
    }
    if (path[0] === "mqtt") return json(response, { version: 0, mappings: [], defaultPartitions: 0 });
    const answer = readQueues(path, url.searchParams, now()) ?? read(cluster, path, url.searchParams, options);
    if (answer === undefined)
      json(response, { reason: "NOT_FOUND", message: `${path.at(-1)} does not exist; look into the list` }, 404);
    else json(response, answer);
  });
  const { port } = server.address() as AddressInfo;
  return {
    url: `http://127.0.0.1:${port}`,
    changes,
    get searches() {
      return searches.size;
    },
    arrive: (offset) => {
      for (const response of searches)
        response.write(
          `${JSON.stringify({ kind: "record", record: cluster.record(7, offset) } satisfies SearchLine)}\n`,
        );
    },
    close: () => {
      for (const response of unfinished) response.destroy();
    },
  };
}

function serveFile(path: string, response: ServerResponse): void {
  const file = path.startsWith("/assets/") ? join(PAGE, path) : join(PAGE, "index.html");
  if (!existsSync(file)) return void response.writeHead(404).end();
  response.writeHead(200, {
    ...SECURITY_HEADERS,
    "Content-Type": TYPES[extname(file)] ?? "",
    "Cache-Control": "no-store",
  });
  createReadStream(file).pipe(response);
}

const json = (response: ServerResponse, answer: unknown, status = 200): void => {
  response.writeHead(status, { "Content-Type": "application/json" }).end(JSON.stringify(answer));
};

function readHalfMessages(path: readonly string[], { halfMessages: items = [] }: MockOptions): object {
  const topics =
    items.length === 0 ? [] : [{ topic: "orders", undecided: 0, dead: items.length, bytes: 900, oldestAgeMs: 0 }];
  return path[0] === "topics" ? { items } : { topics, unreportedBrokers: [] };
}

const NO_TRANSACTIONS: TransactionList = { open: [], total: 0, unreportedBrokers: [], held: undefined };

async function bodyOf(request: IncomingMessage): Promise<unknown> {
  let text = "";
  for await (const chunk of request) text += chunk;
  return JSON.parse(text);
}

function read(
  cluster: MockCluster,
  [kind, name = "", part, partition, offset]: string[],
  query: URLSearchParams,
  options: MockOptions,
): unknown {
  if (kind === "session")
    return {
      authMode: "off",
      readOnly: options.readOnly ?? false,
      needsHttps: true,
      state: "none",
    } satisfies SessionAnswer;
  if (kind === "cluster") return clusterAnswer(cluster, options);
  if (kind === "history") return cluster.history(query);
  if (kind === "playground") return PLAYGROUND;
  if (kind === "topics" && part === "records") return cluster.record(Number(partition), Number(offset));
  if (kind === "topics" && part === "traffic") return mockTraffic(Number(query.get("partiesMax") ?? 6));
  if (kind === "topics" && name !== "") return cluster.topic(name);
  if (kind === "groups" && name !== "") return cluster.group(name);
  const order = query.get("order");
  if (kind === "topics") {
    const topics = cluster.topics();
    if (order === "name") topics.sort((a, b) => a.topic.localeCompare(b.topic));
    if (order === "size") topics.sort((a, b) => (b.diskBytes ?? 0) - (a.diskBytes ?? 0));
    return page(topics, ({ topic }) => topic, query);
  }
  if (kind !== "groups") return undefined;
  const read = query.get("topic");
  const groups = cluster.groups().filter(({ topics }) => read === null || topics.includes(read));
  return page(
    order === "name" ? groups.toSorted((a, b) => a.group.localeCompare(b.group)) : groups,
    ({ group }) => group,
    query,
  );
}

function clusterAnswer(
  cluster: MockCluster,
  { playground = true, httpAddresses = {}, brokers = [] }: MockOptions,
): ClusterAnswer {
  const answer = cluster.cluster(playground, httpAddresses);
  return { ...answer, brokers: answer.brokers.map((broker, index) => ({ ...broker, ...brokers[index] })) };
}

function page<Item>(items: readonly Item[], nameOf: (item: Item) => string, query: URLSearchParams): unknown {
  const selected = items.filter((item) => nameOf(item).includes(query.get("contains") ?? ""));
  const start = Number(query.get("after") ?? 0);
  const end = start + Number(query.get("pageSize") ?? 100);
  return {
    items: selected.slice(start, end),
    total: selected.length,
    next: end < selected.length ? String(end) : undefined,
  };
}

const RECORDS = 48_204_551;

function search(cluster: MockCluster, query: URLSearchParams, response: ServerResponse, isEndless: boolean): void {
  response.writeHead(200, { "Content-Type": "application/x-ndjson" });
  const write = (line: SearchLine): boolean => response.write(`${JSON.stringify(line)}\n`);
  const partition = query.get("partition") === null ? undefined : Number(query.get("partition"));
  const [from, at] = (query.get("from") ?? "newest").split(":");
  if (from === "live") {
    for (const record of cluster.records(partition, 5).reverse()) write({ kind: "record", record });
    return;
  }
  const skipped = Number(query.get("resume") ?? 0);
  const records =
    from === "offset"
      ? Array.from({ length: 100 }, (_, index) => cluster.record(partition ?? 0, Number(at) + index))
      : cluster.records(partition, 100, skipped);
  const text = query.get("text")?.toLowerCase();
  const found = records.filter(
    ({ key, value }) => text === undefined || `${key.preview} ${value.preview}`.toLowerCase().includes(text),
  );
  for (const record of found) write({ kind: "record", record });
  write({ kind: "progress", scanned: records.length, total: RECORDS, matches: found.length });
  if (isEndless) return;
  write({ kind: "end", scanned: records.length, matches: found.length, resume: String(skipped + records.length) });
  response.end();
}

const PLAYGROUND: PlaygroundAnswer = {
  brokers: [1, 2, 3].map((nodeId) => ({
    nodeId,
    address: `127.0.0.1:970${nodeId}`,
    state: nodeId === 3 ? "stopped" : "running",
  })),
  actions: { running: ["kill", "pause"], paused: ["resume", "kill"], stopped: ["start"] },
};

/** A minute in which a broker failed, at once, and then a record every 20 ms. */
function acknowledge(response: ServerResponse): void {
  const start = Date.now() - 60_000;
  const failure = start + 40_000;
  const pauseMs = 412;
  const write = (sentMs: number): void => {
    const waits = sentMs >= failure && sentMs < failure + pauseMs ? failure + pauseMs - sentMs : 0;
    const index = (sentMs - start) / 20;
    response.write(
      `${JSON.stringify({ partition: index % 3, sentMs, tookMs: 1.8 + (index % 7) * 0.3 + waits } satisfies Acknowledgement)}\n`,
    );
  };
  let next = start;
  const writeUntilNow = (): void => {
    for (; next < Date.now(); next += 20) write(next);
  };
  writeUntilNow();
  const timer = setInterval(writeUntilNow, 100);
  response.on("close", () => clearInterval(timer));
}

function answerChange(path: readonly string[], _body: unknown): unknown {
  if (path[0] === "queues")
    return path[3] === "cancel"
      ? { cancelled: (_body as { job: unknown }).job !== "unknown", wasRunning: false }
      : { count: 1 };
  if (path[0] === "transactions") return { outcome: "aborted" };
  if (path[2] === "reset") {
    const partitions = Array.from({ length: 12 }, (_, partition) => ({
      topic: "orders",
      partition,
      before: 48_199_000 + partition,
      after: 1_204_551,
      error: undefined,
    }));
    return { partitions, again: 563_933_388, skipped: 0 } satisfies ResetAnswer;
  }
  if (path[2] === "records") return { partition: 7, offset: 48_204_551 };
  return path[0] === "topics" ? { name: (_body as { name?: string }).name } : {};
}
