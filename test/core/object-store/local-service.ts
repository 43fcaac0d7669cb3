import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { credentialsOf } from "../../../src/core/object-store/credentials.ts";
import { type S3Options, S3Store } from "../../../src/core/object-store/s3-store.ts";
import { BACKUP_USE, BROKER_USE } from "../../../src/core/object-store/store-use.ts";

export type Respond = (response: ServerResponse, request: IncomingMessage, body: Buffer) => unknown;

export const KEY_VARIABLES = { AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "secret" };

/** A broker's use without pauses, and with time limits that a stalled test does not reach. */
export const PATIENT_USE = { ...BROKER_USE, limitsOf: BACKUP_USE.limitsOf, retryDelayMsMin: 1, retryDelayMsMax: 1 };

export const bucketAt = (url: string): S3Options => ({
  url: `${url}/b`,
  region: "us-east-1",
  bucket: "b",
  prefix: "",
  credentials: credentialsOf(KEY_VARIABLES, ""),
  use: PATIENT_USE,
});

/** An HTTP server on the loopback interface. */
export async function localService(respond: Respond) {
  const requests: IncomingMessage[] = [];
  const server = createServer((request, response) => {
    requests.push(request);
    buffer(request).then(
      (body) => respond(response, request, body),
      () => response.destroy(),
    );
  });
  server.keepAliveTimeout = 0;
  await once(server.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    url,
    requests,
    store: (changes: Partial<S3Options> = {}) => new S3Store({ ...bucketAt(url), ...changes }),
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}
