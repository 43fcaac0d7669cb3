/** Reaches RabbitMQ and Quire in the same way. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { splitAddress } from "../../../src/base/address.ts";
import { RawClient } from "../../protocols/amqp/support/raw-client.ts";
import type { Pair } from "../../support/finder/mismatch.ts";
import { WAIT_MS_MAX } from "../../support/until.ts";

/** RabbitMQ has one node, and Quire three. */
export interface Broker {
  readonly name: string;
  readonly addresses: readonly string[];
  readonly apiPorts: readonly number[];
}

export type Brokers = Pair<Broker>;

export const ORIGINAL = "RabbitMQ";

export const commandOf = (subject: string): string =>
  `SUBJECT=${subject} npm run suite clients amqp -- --only original`;

/** Connects without a handshake. @param node counts from 0, and wraps around */
export const dial = ({ addresses }: Broker, node: number): RawClient =>
  new RawClient(connect({ ...splitAddress(addresses[node % addresses.length] ?? ""), noDelay: true }));

export interface ApiCall {
  readonly verb: string;
  /** The encoded part after `/api/`. */
  readonly path: string;
  /** A text is sent as it is. */
  readonly body?: unknown;
  readonly node?: number;
  /** `user:password`. Default: that of `guest`. */
  readonly auth?: string;
}

export interface ApiAnswer extends Pick<IncomingMessage, "headers"> {
  readonly status: number;
  /** The body itself if it is not JSON, and undefined if it is empty. */
  readonly json: unknown;
}

export async function callApi({ apiPorts }: Broker, call: ApiCall): Promise<ApiAnswer> {
  const { verb: method, path, body, node = 0, auth = "guest:guest" } = call;
  const sent = request({
    host: "127.0.0.1",
    port: apiPorts[node % apiPorts.length],
    method,
    path: `/api/${path}`,
    auth,
    headers: { "content-type": "application/json" },
    agent: false,
    signal: AbortSignal.timeout(WAIT_MS_MAX),
  });
  sent.end(typeof body === "string" ? body : JSON.stringify(body));
  const [response] = (await once(sent, "response")) as [IncomingMessage];
  const { statusCode: status = 0, headers } = response;
  const answer = await text(response);
  const isJson = answer !== "" && headers["content-type"] === "application/json";
  return { status, headers, json: isJson ? JSON.parse(answer) : answer || undefined };
}

/** For the calls that prepare or inspect a comparison. Returns the body. */
export async function mustCall<Json>(broker: Broker, verb: string, path: string, body?: object): Promise<Json> {
  const { status, json } = await callApi(broker, { verb, path, body });
  assert.ok(status < 300, `${verb} ${path} is answered with ${status}: ${JSON.stringify(json)}`);
  return json as Json;
}
