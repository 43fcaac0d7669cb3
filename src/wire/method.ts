/** Creates typed definitions of gRPC methods. */
import type * as grpc from "@grpc/grpc-js";
import { assert } from "../base/assert.ts";
import { QuireError } from "../base/errors.ts";
import { type GeneratedMethod, generatedMethods } from "./generated-methods.ts";
import type { Init } from "./messages/messages.ts";
import { MalformedError } from "./protobuf/proto-reader.ts";

interface Method<Request, Response> {
  readonly path: string;
  readonly requestSerialize: (message: Init<Request>) => Buffer;
  readonly requestDeserialize: (bytes: Buffer) => Request;
  readonly responseSerialize: (message: Init<Response>) => Buffer;
  readonly responseDeserialize: (bytes: Buffer) => Response;
}
export interface UnaryMethod<Request, Response> extends Method<Request, Response> {
  readonly requestStream: false;
  readonly responseStream: false;
}
export interface ServerStreamMethod<Request, Response> extends Method<Request, Response> {
  readonly requestStream: false;
  readonly responseStream: true;
}
export interface BidiMethod<Request, Response> extends Method<Request, Response> {
  readonly requestStream: true;
  readonly responseStream: true;
}

/** A method whose message types do not matter. */
export type AnyMethod = Pick<grpc.MethodDefinition<never, never>, "path" | "requestStream" | "responseStream">;

/** The handlers of a service, as `server.addService` expects them. */
export type Handlers<Service> = {
  readonly [Name in keyof Service]: Service[Name] extends UnaryMethod<infer Request, infer Response>
    ? grpc.handleUnaryCall<Request, Init<Response>>
    : Service[Name] extends ServerStreamMethod<infer Request, infer Response>
      ? grpc.handleServerStreamingCall<Request, Init<Response>>
      : Service[Name] extends BidiMethod<infer Request, infer Response>
        ? grpc.handleBidiStreamingCall<Request, Init<Response>>
        : never;
};

/** A hand-written codec for a message type of the `.proto` files. */
export interface Codec<Message> {
  readonly encode: (message: Init<Message>) => Buffer;
  readonly decode: (bytes: Buffer) => Message;
}

/**
 * Takes the place of a request that cannot be decoded. `refuseMalformed` answers the request before it reaches a
 * handler. If the deserializer threw an exception instead, grpc-js would answer INTERNAL without the reason.
 */
export class MalformedRequest {
  readonly error: QuireError;
  constructor(error: QuireError) {
    this.error = error;
  }
}

type Codecs<Service> = {
  readonly [Name in keyof Service]?: Service[Name] extends Method<infer Request, infer Response>
    ? HandWritten<Request, Response>
    : never;
};

interface HandWritten<Request, Response> {
  readonly request?: Codec<Request>;
  readonly response?: Codec<Response>;
  /** Replaces only the decoder of requests, and may pass parts of a request to the generated one. */
  readonly decodeRequest?: (bytes: Buffer, generated: (bytes: Buffer) => Request) => Request;
  /** Replaces only the encoder of responses. */
  readonly encodeResponse?: Codec<Response>["encode"];
  /** Whether many streams get the same response objects, which are then serialized only once. */
  readonly sharesResponses?: boolean;
}

/**
 * Returns the definition of a service. Methods that are not in `codecs` get generated codecs.
 * @param name the full name of the service, such as `quire.v1.FetchService`
 */
export function service<Service>(
  name: string,
  codecs: Codecs<Service> = {},
  methodsOf: MethodsOf = generatedMethods,
): Service {
  const handWritten = codecs as Record<string, HandWritten<object, object> | undefined>;
  const methods = Object.entries(methodsOf(name)).map(([methodName, method]) => {
    const { request, response, decodeRequest, encodeResponse, sharesResponses } = handWritten[methodName] ?? {};
    const generated = checked(method.requestDeserialize);
    return [
      methodName,
      {
        ...method,
        requestSerialize: request?.encode ?? method.requestSerialize,
        requestDeserialize: refusing(
          request?.decode ?? (decodeRequest === undefined ? generated : (bytes) => decodeRequest(bytes, generated)),
        ),
        responseSerialize:
          response?.encode ??
          encodeResponse ??
          (sharesResponses ? serializedOnce(method.responseSerialize) : method.responseSerialize),
        responseDeserialize: response?.decode ?? checked(method.responseDeserialize),
      },
    ];
  });
  const definition = Object.fromEntries(methods);
  recipes.set(definition, (other) => service(name, codecs, other));
  for (const method of Object.values<object>(definition)) servicesByMethod.set(method, definition);
  return definition as Service;
}

type MethodsOf = (service: string) => Readonly<Record<string, GeneratedMethod>>;

const recipes = new WeakMap<object, (methodsOf: MethodsOf) => unknown>();

const servicesByMethod = new WeakMap<object, grpc.ServiceDefinition>();

/** Returns the definition from `service` that contains the method. */
export function serviceOf(method: AnyMethod): grpc.ServiceDefinition {
  const definition = servicesByMethod.get(method);
  assert(definition !== undefined, "the method belongs to a definition that `service` has returned");
  return definition;
}

/** Returns a definition from `service` with other generated codecs. */
export function redefined<Service extends object>(definition: Service, methodsOf: MethodsOf): Service {
  const recipe = recipes.get(definition);
  assert(recipe !== undefined, "the definition is one that `service` has returned");
  return recipe(methodsOf) as Service;
}

function refusing(decode: (bytes: Buffer) => unknown): (bytes: Buffer) => unknown {
  return (bytes) => {
    try {
      return decode(bytes);
    } catch (thrown) {
      return new MalformedRequest(malformedToQuireError(thrown));
    }
  };
}

function malformedToQuireError(thrown: unknown): QuireError {
  const why = thrown instanceof Error ? thrown.message : String(thrown);
  return new QuireError(
    "INVALID_FIELD",
    `the request cannot be decoded: ${why}; send a message that matches the .proto file`,
    {
      fields: [{ field: thrown instanceof MalformedError ? thrown.field : "", description: why }],
      cause: thrown,
    },
  );
}

/** Adds a check to a generated decoder. Without the check, the decoder silently rounds an int64 beyond ±(2^53 − 1). */
function checked(decode: (bytes: Buffer) => object): (bytes: Buffer) => object {
  return (bytes) => {
    const message = decode(bytes);
    if (!isExact(message)) refuseInexact(message, "");
    return message;
  };
}

/**
 * Whether a decoded number is exact. A rounded int64 is an unsafe integer. NaN and numbers with a fraction come from
 * `double` fields.
 */
const isExactNumber = (value: number): boolean => Number.isSafeInteger(value) || !Number.isInteger(value);

/**
 * Whether all numbers in a message are exact. This function runs for every message from a generated decoder, and some
 * messages have thousands of numbers. To be fast, it does not find out which field was rounded.
 */
function isExact(value: object): boolean {
  if (value instanceof Uint8Array) return true;
  const items: readonly unknown[] = Array.isArray(value) ? value : Object.values(value);
  for (const item of items) {
    if (typeof item === "number" ? !isExactNumber(item) : typeof item === "object" && item !== null && !isExact(item))
      return false;
  }
  return true;
}

/** @throws MalformedError with the path of the first rounded number */
function refuseInexact(value: unknown, path: string): void {
  if (typeof value === "number" && !isExactNumber(value))
    throw new MalformedError(`${path} is about ${value}, beyond ±(2^53 − 1)`, path);
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return;
  for (const [key, item] of Object.entries(value)) refuseInexact(item, path === "" ? key : `${path}.${key}`);
}

/**
 * Returns a serializer that serializes each message object only once, even if the message is sent on many streams. The
 * bytes stay in memory as long as the object. The object must not change after it was first serialized.
 */
function serializedOnce<Message extends object>(serialize: (message: Message) => Buffer): (message: Message) => Buffer {
  const known = new WeakMap<Message, Buffer>();
  return (message) => {
    return known.getOrInsertComputed(message, () => serialize(message));
  };
}
