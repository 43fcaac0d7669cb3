/**
 * The codecs that protobufjs generates for all methods of the `.proto` files. `messages.ts` contains the rules by which
 * messages are deserialized.
 */

import protobuf from "protobufjs/light.js";
import { assert } from "../base/assert.ts";
import { type MethodDescriptor, services, types } from "./descriptors.js";
import { checkMessage, type ListLimits, REQUEST_LISTS, UNLIMITED_LISTS } from "./protobuf/check-message.ts";

/** The messages are plain objects. */
export interface MethodCodecs {
  readonly requestSerialize: (message: object) => Buffer;
  readonly requestDeserialize: (bytes: Buffer) => object;
  readonly responseSerialize: (message: object) => Buffer;
  readonly responseDeserialize: (bytes: Buffer) => object;
}

export interface GeneratedMethod extends MethodCodecs {
  readonly path: string;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
}

/** The descriptors of a set of `.proto` files. */
export interface Schema {
  readonly services: typeof services;
  readonly types: typeof types;
}

const OWN_SCHEMA: Schema = { services, types };

export const DECODING = { longs: Number, defaults: true, oneofs: true } as const;

/**
 * Returns the methods of a service, by name. Each message is checked before it is decoded.
 *
 * @param service the full name of the service, such as `quire.v1.FetchService`
 * @param codecsOf called when a method is first used
 */
export function generatedMethods(
  service: string,
  codecsOf: (service: string, method: string, descriptor: MethodDescriptor) => MethodCodecs = (
    _service,
    _method,
    descriptor,
  ) => lightCodecs(descriptor),
  schema = OWN_SCHEMA,
): Readonly<Record<string, GeneratedMethod>> {
  const methods = schema.services[service];
  assert(methods !== undefined, `the .proto files define ${service}`);
  return Object.fromEntries(
    Object.entries(methods).map(([name, method]) => [
      name,
      generatedMethod(`/${service}/${name}`, method, schema, () => codecsOf(service, name, method)),
    ]),
  );
}

function generatedMethod(
  path: string,
  { request, response, requestStream, responseStream }: MethodDescriptor,
  schema: Schema,
  create: () => MethodCodecs,
): GeneratedMethod {
  let created: MethodCodecs | undefined;
  const codecs = (): MethodCodecs => {
    created ??= create();
    return created;
  };
  // The lists in requests between brokers can have an item for every partition.
  const requestLists = path.startsWith("/quire.internal.") ? UNLIMITED_LISTS : REQUEST_LISTS;
  return {
    path,
    requestStream,
    responseStream,
    requestSerialize: (message) => codecs().requestSerialize(message),
    requestDeserialize: (bytes) =>
      codecs().requestDeserialize(checked(typeNamed(request, schema), bytes, requestLists)),
    responseSerialize: (message) => codecs().responseSerialize(message),
    responseDeserialize: (bytes) =>
      codecs().responseDeserialize(checked(typeNamed(response, schema), bytes, UNLIMITED_LISTS)),
  };
}

function checked(type: protobuf.Type, bytes: Buffer, limits: ListLimits): Buffer {
  checkMessage(type, bytes, limits);
  return bytes;
}

const lightCodecs = ({ request, response }: MethodDescriptor): MethodCodecs => ({
  requestSerialize: (message) => serialize(typeNamed(request), message),
  requestDeserialize: (bytes) => deserialize(typeNamed(request), bytes),
  responseSerialize: (message) => serialize(typeNamed(response), message),
  responseDeserialize: (bytes) => deserialize(typeNamed(response), bytes),
});

const serialize = (type: protobuf.Type, message: object): Buffer =>
  type.encode(type.fromObject(message)).finish() as Buffer;

export const deserialize = (type: protobuf.Type, bytes: Buffer): object => type.toObject(type.decode(bytes), DECODING);

const resolved = new Map<string, protobuf.Type>();

/**
 * Resolves a type when it is first used. Most programs use few of the types, and resolving all of them would delay
 * every start.
 */
export function typeNamed(name: string, schema = OWN_SCHEMA): protobuf.Type {
  return resolved.getOrInsertComputed(name, () => rootWith(name, schema).lookupType(name));
}

/** Returns a namespace with a type and all types that it needs. */
function rootWith(name: string, schema: Schema): protobuf.Namespace {
  const root = new protobuf.Root();
  for (const each of withUsedTypes([name], schema)) {
    const dot = each.lastIndexOf(".");
    root.define(each.slice(0, dot), { [each.slice(dot + 1)]: schema.types[each]?.json ?? {} });
  }
  return root.resolveAll();
}

/** Returns the names of these top-level types, and of all that they need. */
export function withUsedTypes(given: readonly string[], schema = OWN_SCHEMA): ReadonlySet<string> {
  const names = new Set(given);
  for (const name of names) {
    const type = schema.types[name];
    assert(type !== undefined, `the .proto files define ${name}`);
    for (const used of type.uses) names.add(used);
  }
  return names;
}
