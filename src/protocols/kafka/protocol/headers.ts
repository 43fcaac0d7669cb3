/** The envelope of a message: four bytes of length, a header, and the body that a codec reads or writes. */

import { assert } from "../../../base/assert.ts";
import { finish, type Sliced } from "../../../base/scheduler/sliced.ts";
import type { ApiCodec, ApiFacts, ClientCodec } from "./api-codec.ts";
import type { KafkaReader } from "./reader.ts";
import { KafkaWriter } from "./writer.ts";

/** The size of the length before each message. The length does not count these bytes. */
export const LENGTH_BYTES = 4;

const API_VERSIONS_KEY = 18;

export interface RequestHeader {
  readonly apiKey: number;
  readonly apiVersion: number;
  readonly correlationId: number;
  readonly clientId: string | null;
}

/**
 * Reads the fields that the headers of all APIs and versions share, from a message without its length.
 * `readRequestBody` continues from there.
 */
export function readRequestHeader(reader: KafkaReader): RequestHeader {
  reader.isFlexible = false;
  return {
    apiKey: reader.int16(),
    apiVersion: reader.int16(),
    correlationId: reader.int32(),
    clientId: reader.nullableName(),
  };
}

/** Skips the tagged fields of the header, and reads the request. Like Kafka, it ignores bytes after the request. */
export function readRequestBody<Request>(
  api: ApiFacts & Pick<ApiCodec<Request, unknown>, "readRequest">,
  reader: KafkaReader,
  version: number,
): Request {
  reader.isFlexible = version >= api.flexibleFrom;
  reader.skipTags();
  return api.readRequest(reader, version);
}

/** About two milliseconds. */
const ITEMS_AT_ONCE = 8_192;

/** Returns a whole response: length, header and body. Yields only for one with thousands of items. */
export function* encodeInSlices<Response>(
  api: ApiFacts & Pick<ApiCodec<unknown, Response>, "writeResponse">,
  { apiVersion, correlationId }: Pick<RequestHeader, "apiVersion" | "correlationId">,
  response: Response,
): Sliced<Buffer[]> {
  const writer = beginMessage();
  writer.int32(correlationId);
  writer.isFlexible = responseHeaderHasTags(api, apiVersion);
  writer.noTags();
  writer.isFlexible = apiVersion >= api.flexibleFrom;
  writer.itemsLeft = ITEMS_AT_ONCE;
  api.writeResponse(writer, response, apiVersion);
  yield* writer.writePostponed();
  return endMessage(writer);
}

/** Like `encodeInSlices`, for a short response. */
export const encodeResponse = <Response>(...given: Parameters<typeof encodeInSlices<Response>>): Buffer[] =>
  finish(encodeInSlices(...given));

/** Returns a whole request: length, header and body. */
export function encodeRequest<Request>(
  api: ClientCodec<Request, unknown>,
  header: Omit<RequestHeader, "apiKey">,
  request: Request,
): Buffer[] {
  const writer = beginMessage();
  writer.int16(api.key);
  writer.int16(header.apiVersion);
  writer.int32(header.correlationId);
  writer.nullableString(header.clientId);
  writer.isFlexible = header.apiVersion >= api.flexibleFrom;
  writer.noTags();
  api.writeRequest(writer, request, header.apiVersion);
  return endMessage(writer);
}

/** Reads a response from the byte after its correlation id. */
export function readResponseBody<Response>(
  api: ClientCodec<never, Response>,
  reader: KafkaReader,
  version: number,
): Response {
  reader.isFlexible = responseHeaderHasTags(api, version);
  reader.skipTags();
  return api.readResponse(reader, version);
}

/** A client reads the response to ApiVersions before it knows the broker's versions, so that header never changes. */
const responseHeaderHasTags = (api: ApiFacts, version: number): boolean =>
  version >= api.flexibleFrom && api.key !== API_VERSIONS_KEY;

function beginMessage(): KafkaWriter {
  const writer = new KafkaWriter();
  writer.int32(0);
  return writer;
}

function endMessage(writer: KafkaWriter): Buffer[] {
  const parts = writer.finish();
  assert(parts[0] !== undefined, "a message starts with its length");
  parts[0].writeInt32BE(writer.length - LENGTH_BYTES, 0);
  return parts;
}
