import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";

/** Returns bytes in Confluent's wire format. */
export const framed = (id: number, ...parts: Uint8Array[]): Buffer =>
  Buffer.concat([Buffer.of(0, 0, 0, id >> 8, id), ...parts]);

/** Serves these answers by their paths to the user `ada`. */
export async function startRegistry(answers: Readonly<Record<string, object>>) {
  const asked: string[] = [];
  const server = createServer(({ url = "", headers }, response) => {
    asked.push(url);
    const answer = answers[url.replace(/\?.*/, "")];
    if (headers.authorization !== `Basic ${btoa("ada:p@ss")}`) response.writeHead(401).end();
    else response.writeHead(answer === undefined ? 404 : 200).end(JSON.stringify(answer ?? {}));
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    asked,
    url: `http://${host}`,
    urlWithLogin: `http://ada:p%40ss@${host}/`,
    async [Symbol.asyncDispose]() {
      server.close().closeAllConnections();
      await once(server, "close");
    },
  };
}
