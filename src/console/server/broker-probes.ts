/** Answers the requests of monitoring systems: `/livez`, `/readyz`, `/completez` and `/metrics`. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { gzipSync } from "node:zlib";
import { systemClock } from "../../base/system-ports.ts";
import type { MetricFamily } from "../../server/observe/metric-family.ts";
import type { MetricsFormat } from "../../server/observe/metrics-text.ts";
import { acceptsEncoding, preferredType } from "./accept.ts";

export interface BrokerState {
  /** Why the broker should get no requests. Undefined while `grpc.health.v1` reports SERVING. */
  readonly notReady: string | undefined;
  /** Why the broker cannot recover by itself from a fault of its disk. */
  readonly notLive?: string | undefined;
  /** The address for clients (`host:port`). Empty until the broker belongs to a cluster. */
  readonly address: string;
  /** Undefined until the broker belongs to a cluster. */
  readonly nodeId?: number | undefined;
}

/**
 * What the console's server asks the broker beside it. The answers come from the broker's event loop, and can therefore
 * take long.
 */
export interface BrokerSource {
  state(): Promise<BrokerState>;
  /**
   * Why the next broker of a rolling restart must wait. Undefined if the broker is ready and its replicas have caught
   * up.
   */
  notCaughtUp(): Promise<string | undefined>;
  metrics(): Promise<readonly MetricFamily[]>;
}

/** A broker whose event loop gives no answer for this long counts as stuck. */
const ANSWER_TIMEOUT_MS = 5_000;
const METRICS_TIMEOUT_MS = 10_000;

export type Answer = (request: IncomingMessage, response: ServerResponse) => Promise<void>;

/** Returns the function that answers each path. */
export function brokerProbes(broker: BrokerSource): Readonly<Record<string, Answer>> {
  const underWay = new Map<string, Promise<MetricsAnswer | undefined>>();
  // Concurrent requests for the same format share one answer, so that many of them need no more time and memory than
  // one.
  const metricsAs = (format: MetricsFormat, isCompressed: boolean): Promise<MetricsAnswer | undefined> => {
    const key = `${format} ${isCompressed}`;
    return underWay.getOrInsertComputed(key, () =>
      readMetrics(broker, format, isCompressed).finally(() => underWay.delete(key)),
    );
  };
  return {
    async "/livez"(_request, response) {
      const state = await within(ANSWER_TIMEOUT_MS, broker.state());
      if (state === undefined) sendText(response, NO_ANSWER);
      else sendText(response, state.notLive === undefined ? OK : { status: 503, text: state.notLive });
    },
    async "/readyz"(_request, response) {
      const state = await within(ANSWER_TIMEOUT_MS, broker.state());
      if (state === undefined) sendText(response, NO_ANSWER);
      else sendText(response, state.notReady === undefined ? OK : { status: 503, text: state.notReady });
    },
    async "/completez"(_request, response) {
      const answer = broker.notCaughtUp().then((why) => (why === undefined ? OK : { status: 503, text: why }));
      sendText(response, (await within(ANSWER_TIMEOUT_MS, answer)) ?? NO_SURVEY);
    },
    async "/metrics"(request, response) {
      const isOpenMetrics =
        preferredType(request, ["text/plain", "application/openmetrics-text"]) === "application/openmetrics-text";
      const isCompressed = acceptsEncoding(request, "gzip");
      const answer = await metricsAs(isOpenMetrics ? "openmetrics" : "prometheus", isCompressed);
      if (answer === undefined) return sendText(response, NO_ANSWER);
      response.setHeader("Content-Type", answer.contentType);
      response.setHeader("Vary", "Accept, Accept-Encoding");
      if (isCompressed) response.setHeader("Content-Encoding", "gzip");
      response.end(answer.content);
    },
  };
}

interface MetricsAnswer {
  readonly contentType: string;
  readonly content: Buffer;
}

async function readMetrics(
  broker: BrokerSource,
  format: MetricsFormat,
  isCompressed: boolean,
): Promise<MetricsAnswer | undefined> {
  const families = await within(METRICS_TIMEOUT_MS, broker.metrics());
  if (families === undefined) return undefined;
  // Loaded at the first request, because a broker without monitoring does not need its 10 MB.
  const { formatMetrics } = await import("../../server/observe/metrics-text.ts");
  const { contentType, text } = await formatMetrics(families, format);
  // `gzip` would wait for a thread of the pool, and a hung disk can block all of them.
  return { contentType, content: isCompressed ? gzipSync(text) : Buffer.from(text) };
}

const OK = { status: 200, text: "ok" };
const NO_ANSWER = { status: 503, text: "the broker's event loop does not answer" };
const NO_SURVEY = { status: 503, text: "the brokers have not reported on their replicas in time" };

export function sendText(
  response: ServerResponse,
  { status, text }: { readonly status: number; readonly text: string },
): void {
  response.writeHead(status, { "Content-Type": "text/plain; charset=utf-8" }).end(`${text}\n`);
}

/** Resolves with undefined if the answer takes too long. */
async function within<T>(timeoutMs: number, answer: Promise<T>): Promise<T | undefined> {
  let cancel = (): void => undefined;
  const timeout = new Promise<undefined>((resolve) => {
    const timer = systemClock.after(timeoutMs, () => resolve(undefined));
    cancel = () => timer.cancel();
  });
  try {
    return await Promise.race([answer, timeout]);
  } finally {
    cancel();
  }
}
