import type { KafkaReader } from "./reader.ts";
import type { KafkaWriter } from "./writer.ts";

/** One API of Kafka's protocol, and the versions of it that a codec knows. */
export interface ApiFacts {
  readonly key: number;
  readonly name: string;
  readonly minVersion: number;
  readonly maxVersion: number;
  /** The first version with compact lengths and tagged fields. Infinity if there is none. */
  readonly flexibleFrom: number;
}

/**
 * The broker's side of an API. A value that is read has all fields, with their defaults if the version lacks them. In a
 * value to write, each field may be omitted, and fields that the version lacks are ignored.
 */
export interface ApiCodec<Request, Response> extends ApiFacts {
  /** @throws MalformedMessageError */
  readRequest(reader: KafkaReader, version: number): Request;
  writeResponse(writer: KafkaWriter, response: Response, version: number): void;
}

/** The client's side of an API, with the same rules as `ApiCodec`. */
export interface ClientCodec<Request, Response> extends ApiFacts {
  writeRequest(writer: KafkaWriter, request: Request, version: number): void;
  /** @throws MalformedMessageError */
  readResponse(reader: KafkaReader, version: number): Response;
}

/** A structure that travels inside the opaque bytes of a message. */
export interface DataCodec<Read, Written> {
  readonly maxVersion: number;
  read(reader: KafkaReader, version: number): Read;
  write(writer: KafkaWriter, value: Written, version: number): void;
}
