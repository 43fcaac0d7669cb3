import http from "node:http";
import type { AddressInfo } from "node:net";
import type { TestContext } from "node:test";
import { systemClock } from "../../../src/base/system-ports.ts";
import type { Quire } from "../../../src/client/index.ts";
import {
  type ConsoleApiOptions,
  type ConsoleApiParts,
  createConsoleApi,
} from "../../../src/console/api/console-api.ts";
import type { FoundRecord, SearchLine } from "../../../src/console/api/messages.ts";

export interface Answer {
  readonly status: number;
  readonly json: unknown;
}

/** The lines of a search. */
export interface Found {
  readonly records: readonly FoundRecord[];
  readonly progress: readonly SearchLine[];
  readonly end: SearchLine | undefined;
}

/** Returns the value of `resume` with which the search can be continued, or an empty text. */
export const resumeOf = (end: SearchLine | undefined): string => (end?.kind === "end" ? (end.resume ?? "") : "");

export interface ServedApi {
  readonly url: string;
  /** The number of requests that have arrived. */
  received(): number;
  /** The number of requests that are being answered. */
  open(): number;
  get(path: string): Promise<Answer>;
  /** Searches records until the answer ends. @throws Error if the answer is no list of lines */
  search(path: string, signal?: AbortSignal): Promise<Found>;
  post(path: string, body: unknown): Promise<Answer>;
}

/** Serves the console's API over HTTP until the end of the test. */
export async function serveApi(
  context: TestContext,
  connect: ConsoleApiParts["connect"] | Quire,
  options: Partial<ConsoleApiOptions> = {},
  clock = systemClock,
): Promise<ServedApi> {
  const parts: ConsoleApiParts = { connect: typeof connect === "function" ? connect : async () => connect, clock };
  const api = createConsoleApi({ brokers: ["127.0.0.1:1"], readOnly: false, ...options }, parts);
  let [received, answered] = [0, 0];
  const server = http.createServer((request, response) => {
    if (request.url === "/metrics")
      return void api.admitScraper(request, response).then((isAdmitted) => isAdmitted && response.end("{}"));
    void api.handle(request, response, new URL(request.url ?? "/", "http://console")).then(() => {
      answered += 1;
    });
    received += 1;
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  context.after(async () => {
    await api.close();
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
  });
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/api`;
  const ask = async (path: string, init?: RequestInit): Promise<Answer> => {
    const response = await fetch(url + path, init);
    return { status: response.status, json: await response.json() };
  };
  return {
    url,
    received: () => received,
    open: () => received - answered,
    get: (path) => ask(path),
    async search(path, signal) {
      const response = await fetch(url + path, signal === undefined ? {} : { signal });
      const text = await response.text();
      if (response.status !== 200) throw new Error(text);
      const lines = text
        .trimEnd()
        .split("\n")
        .map((line) => JSON.parse(line) as SearchLine);
      return {
        records: lines.flatMap((line) => (line.kind === "record" ? [line.record] : [])),
        progress: lines.filter(({ kind }) => kind === "progress"),
        end: lines.find(({ kind }) => kind === "end" || kind === "error"),
      };
    },
    post: (path, body) =>
      ask(path, { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) }),
  };
}
