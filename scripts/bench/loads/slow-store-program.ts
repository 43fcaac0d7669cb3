/** An HTTP proxy that delays each request, like the way to a distant store. It does not limit the bandwidth. */
import { once } from "node:events";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { pipeline } from "node:stream";
import { serveParent } from "../../../src/tools/bench/workers/worker-process.ts";

export interface SlowStoreCalls {
  /** Returns the proxy's endpoint. */
  listen(endpoint: string, latencyMs: number): Promise<string>;
}

serveParent<SlowStoreCalls>({
  async listen(endpoint, latencyMs) {
    const server = createServer((incoming, outgoing) => {
      const ended = (error: Error | null): unknown => error && outgoing.destroy();
      // The header Host stays, because it is signed.
      const { url: path, method, headers } = incoming;
      setTimeout(() => {
        const passed = request(endpoint, { path, method, headers }, (answer) =>
          pipeline(answer, outgoing.writeHead(answer.statusCode ?? 502, answer.headers), ended),
        );
        pipeline(incoming, passed.on("error", ended), ended);
      }, latencyMs);
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  },
});
