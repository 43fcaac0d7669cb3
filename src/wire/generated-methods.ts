/** The codecs that protobufjs generates for all methods of the `.proto` files. `messages.ts` contains the rules by which messages are deserialized. */

import protobuf from "protobufjs/light.js";
import { assert } from "../base/assert.js";
import { type MethodDescriptor, services, types } from "./descriptors.js";
import { checkMessage, type ListLimits, REQUEST_LISTS, UNLIMITED_LISTS } from "./protobuf/check-message.js";

/** The definition of a gRPC method. Its messages are plain objects. */
export interface GeneratedMethod {
  readonly path: string;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
  readonly requestSerialize: (message: object) => Buffer;
  readonly requestDeserialize: (bytes: Buffer) => object;
  readonly responseSerialize: (message: object) => Buffer;
  readonly responseDeserialize: (bytes: Buffer) => object;
}

const DECODING: protobuf.IConversionOptions = { longs: Number, defaults: true, oneofs: true };

/** Returns the methods of a service, by name. @param service the full name of the service, such as `quire.v1.FetchService` */
export function generatedMethods(service: string): Readonly<Record<string, GeneratedMethod>> {
  const methods = services[service];
  assert(methods !== undefined, `the .proto files define ${service}`);
  return Object.fromEntries(Object.entries(methods).map(([name, method]) => [name, generatedMethod(`/${service}/${name}`, method)]));
}

const generatedMethod = (path: string, { request, response, requestStream, responseStream }: MethodDescriptor): GeneratedMethod => ({
  path,
  requestStream,
  responseStream,
  requestSerialize: (message) => serialize(typeNamed(request), message),
  // The lists in requests between brokers can have an item for every partition.
  requestDeserialize: (bytes) => deserialize(typeNamed(request), bytes, path.startsWith("/quire.internal.") ? UNLIMITED_LISTS : REQUEST_LISTS),
  responseSerialize: (message) => serialize(typeNamed(response), message),
  responseDeserialize: (bytes) => deserialize(typeNamed(response), bytes, UNLIMITED_LISTS),
});

const serialize = (type: protobuf.Type, message: object): Buffer => type.encode(type.fromObject(message)).finish() as Buffer;

function deserialize(type: protobuf.Type, bytes: Buffer, limits: ListLimits): object {
  checkMessage(type, bytes, limits);
  return type.toObject(type.decode(bytes), DECODING);
}

const resolved = new Map<string, protobuf.Type>();

/** Resolves a type when it is first used. Most programs use few of the types, and resolving all of them would delay every start. */
function typeNamed(name: string): protobuf.Type {
  const known = resolved.get(name);
  if (known !== undefined) return known;
  const type = rootWith(name).lookupType(name);
  resolved.set(name, type);
  return type;
}

/** Returns a namespace with a type and all types that it needs. */
function rootWith(name: string): protobuf.Namespace {
  const root = new protobuf.Root();
  const names = new Set([name]);
  for (const each of names) {
    const type = types[each];
    assert(type !== undefined, `the .proto files define ${each}`);
    const dot = each.lastIndexOf(".");
    root.define(each.slice(0, dot), { [each.slice(dot + 1)]: type.json });
    for (const used of type.uses) names.add(used);
  }
  return root.resolveAll();
}
