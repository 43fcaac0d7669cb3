import { once } from "node:events";
import { type OutgoingHttpHeaders, request as requestPlain } from "node:http";
import { request as requestSecure } from "node:https";
import { text } from "node:stream/consumers";
import type { Message } from "../../../../support/stubs.ts";

export interface ApiOptions {
  readonly port: number;
  /** `user:password`. */
  readonly auth?: string;
  /** The authority of the broker's certificate. */
  readonly ca?: Buffer;
  readonly headers?: OutgoingHttpHeaders;
}

/** @param line such as `GET queues/%2F` @param body a text is sent as it is */
export async function callApi(
  options: ApiOptions,
  line: string,
  body?: object | string,
): Promise<{ status: number; json: Message; location?: string; allow?: string; challenge?: string }> {
  const [method, path] = line.split(" ");
  const target = { ...options, host: "127.0.0.1", method, path: `/api/${path}`, agent: false };
  const request =
    options.ca === undefined ? requestPlain(target) : requestSecure({ ...target, servername: "localhost" });
  const [response] = await once(request.end(typeof body === "object" ? JSON.stringify(body) : body), "response");
  const answer = await text(response);
  const { location, allow, "www-authenticate": challenge } = response.headers;
  return {
    ...(location && { location }),
    ...(allow && { allow }),
    ...(challenge && { challenge }),
    status: response.statusCode,
    json: answer === "" ? undefined : JSON.parse(answer),
  };
}
