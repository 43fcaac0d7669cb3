/**
 * Answers `/machine/metrics` and `/machine/completez` for all brokers of this machine. It asks each of them over HTTP,
 * also its own, so their rules for logins and their limits apply unchanged.
 */
import type { IncomingMessage } from "node:http";
import { gzipSync } from "node:zlib";
import { acceptsEncoding } from "./accept.ts";
import { askLocal, type LocalRequest, localUrl } from "./ask-local.ts";
import { type Answer, sendText } from "./broker-probes.ts";

export interface MachineBroker {
  readonly nodeId: number;
  /** Its setting `http.listen`. */
  readonly listen: string;
  /** Its label `instance`: the address that Prometheus would scrape. */
  readonly instance: string;
}

interface MachineProbesOptions {
  /** The other brokers of the machine. */
  readonly others: readonly MachineBroker[];
  /** Returns the bound address of this server. */
  readonly address: () => string;
  /** Returns the present authorities of the brokers; undefined without TLS. */
  readonly ca: () => LocalRequest["ca"];
}

/** Longer than the time after which a broker's probes report that it hangs, and shorter than the chart's timeout. */
const TIMEOUT_MS = 8_000;
/** The part of a scraper's timeout for which a broker that hangs may delay the metrics of the others. */
const TIMEOUT_SHARE = 0.7;

export function machineProbes({ others, address, ca }: MachineProbesOptions): Readonly<Record<string, Answer>> {
  const ask = (listen: string, path: string, request: Pick<LocalRequest, "headers" | "timeoutMs">) =>
    askLocal({ ...request, url: localUrl(listen, { hasTls: ca() !== undefined, path }), ca: ca() }).catch(
      ({ message }: Error) => ({ status: undefined, body: `no answer: ${message}` }),
    );
  const scrape = async (request: IncomingMessage): Promise<string> => {
    const { authorization, cookie } = request.headers;
    const headers = { ...(authorization && { authorization }), ...(cookie && { cookie }) };
    const metricsAt = async (listen: string): Promise<string | undefined> => {
      const { status, body } = await ask(listen, "/metrics", { headers, timeoutMs: timeoutMsOf(request) });
      return status === 200 ? body : undefined;
    };
    const [own, ...texts] = await Promise.all([address(), ...others.map(({ listen }) => listen)].map(metricsAt));
    return own === undefined
      ? ""
      : mergeMetrics(
          own,
          others.map(({ instance }, at) => ({ instance, text: texts[at] })),
        );
  };
  const problemOf = async (name: string, listen: string): Promise<string[]> => {
    const { status, body } = await ask(listen, "/completez", { timeoutMs: TIMEOUT_MS });
    return status === 200 ? [] : [`${name}: ${body.trim()}`];
  };
  const findProblems = async (): Promise<string> => {
    const further = others.map(({ nodeId, listen }) => problemOf(`broker ${nodeId}`, listen));
    return (await Promise.all([problemOf("this broker", address()), ...further])).flat().join("\n");
  };
  // Concurrent requests share one answer, because each would ask all brokers. Scrapers have been admitted before.
  const underWay = new Map<string, Promise<string>>();
  const shared = (key: string, find: () => Promise<string>): Promise<string> => {
    return underWay.getOrInsertComputed(key, () => find().finally(() => underWay.delete(key)));
  };
  return {
    async "/machine/metrics"(request, response) {
      const text = await shared("metrics", () => scrape(request));
      if (text === "")
        return sendText(response, { status: 503, text: "this broker has not reported its metrics in time" });
      const isCompressed = acceptsEncoding(request, "gzip");
      response.setHeader("Content-Type", "text/plain; version=0.0.4; charset=utf-8");
      response.setHeader("Vary", "Accept-Encoding");
      if (isCompressed) response.setHeader("Content-Encoding", "gzip");
      response.end(isCompressed ? gzipSync(text) : text);
    },
    async "/machine/completez"(_request, response) {
      const text = await shared("problems", findProblems);
      sendText(response, text === "" ? { status: 200, text: "ok" } : { status: 503, text });
    },
  };
}

function timeoutMsOf({ headers }: IncomingMessage): number {
  const scraperMs = Number(headers["x-prometheus-scrape-timeout-seconds"]) * 1_000;
  return scraperMs > 0 ? Math.min(TIMEOUT_MS, scraperMs * TIMEOUT_SHARE) : TIMEOUT_MS;
}

/**
 * Joins texts in the format of Prometheus, which wants all series of a metric together. The series of other brokers get
 * the label `instance`, and each of these brokers gets the series `up`. With `honor_labels`, Prometheus then stores the
 * same as if it had scraped each broker.
 *
 * @param others `text` is undefined for a broker that has not answered
 */
export function mergeMetrics(
  own: string,
  others: readonly { readonly instance: string; readonly text: string | undefined }[],
): string {
  const families = new Map<string, string[]>();
  const add = (text: string, label: string | undefined): void => {
    for (const family of text.split(/\n(?=# HELP )/)) {
      const [head, name] = /^# HELP (\S+)[^\n]*\n# TYPE [^\n]*\n?/.exec(family) ?? [];
      if (head === undefined || name === undefined) continue;
      const parts = families.getOrInsertComputed(name, () => [head.trimEnd()]);
      const series = family.slice(head.length).trimEnd();
      if (series !== "") parts.push(label === undefined ? series : withLabel(series, label));
    }
  };
  add(own, undefined);
  for (const { instance, text } of others) {
    const up = `# HELP up Whether a further broker of the machine has answered.\n# TYPE up gauge\n`;
    add(`${up}up ${Number(text !== undefined)}\n${text ?? ""}`, `instance="${instance}"`);
  }
  return `${[...families.values()].flat().join("\n")}\n`;
}

/** Lines end only at `\n`, which no label contains. The flag `m` would also match a `\r` in a label. */
const withLabel = (series: string, label: string): string =>
  series.replace(/(^|\n)([\w:]+)([{ ])/g, (_all, start, name, next) =>
    next === "{" ? `${start}${name}{${label},` : `${start}${name}{${label}} `,
  );
