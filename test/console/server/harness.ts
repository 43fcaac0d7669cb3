import { type IncomingHttpHeaders, request } from "node:http";
import type { TestContext } from "node:test";
import { silentLogger } from "../../../src/base/ports.ts";
import {
  type ConsoleServer,
  type ConsoleServerOptions,
  startConsoleServer,
} from "../../../src/console/server/console-server.ts";

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

export interface Question {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

/** Sends a request exactly as it is given, unlike `fetch`, which corrects paths and refuses headers such as `Host`. */
export const ask = (
  address: string,
  path: string,
  { method = "GET", headers = {}, body }: Question = {},
): Promise<Answer> =>
  new Promise((resolve, reject) => {
    const colon = address.lastIndexOf(":");
    const asked = request(
      { host: address.slice(0, colon), port: Number(address.slice(colon + 1)), path, method, headers, agent: false },
      (response) => {
        const pieces: Buffer[] = [];
        response.on("data", (piece: Buffer) => pieces.push(piece));
        response.on("end", () =>
          resolve({ status: response.statusCode ?? 0, headers: response.headers, body: Buffer.concat(pieces) }),
        );
        response.on("error", reject);
      },
    );
    asked.on("error", reject);
    asked.end(body);
  });

/** Serves a console that belongs to no cluster: its API answers each allowed request with 503. */
export async function serveConsole(
  context: TestContext,
  options: Partial<ConsoleServerOptions> = {},
): Promise<ConsoleServer> {
  const server = await startConsoleServer({
    listen: "127.0.0.1:0",
    hosts: [],
    readOnly: false,
    brokers: async () => [],
    logger: silentLogger,
    ...options,
  });
  context.after(() => server.close());
  return server;
}
