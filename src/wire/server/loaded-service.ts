/**
 * The definitions with which brokers serve Quire's services, from @grpc/proto-loader. Clients use the same codecs of
 * protobufjs without that package, whose parser and descriptors would delay the start of every program.
 */
import { fromJSON, type MethodDefinition, type ServiceDefinition } from "@grpc/proto-loader";
import type { INamespace } from "protobufjs";
import { services, types } from "../descriptors.js";
import { DECODING, generatedMethods, type MethodCodecs, withUsedTypes } from "../generated-methods.ts";
import { redefined } from "../method.ts";

/** Returns the definition of a service for a server. Its hand-written codecs stay. */
export const loadedService = <Service extends object>(definition: Service): Service =>
  redefined(definition, (name) => generatedMethods(name, loadedCodecs));

const loaded = new Map<string, ServiceDefinition>();

/** Loads a service when it is first called, because loading all of them takes a fifth of a broker's start. */
function loadedCodecs(service: string, method: string): MethodCodecs {
  const definition = loaded.getOrInsertComputed(
    service,
    () => fromJSON(namespaceOf(service), DECODING)[service] as ServiceDefinition,
  );
  return definition[method] as MethodDefinition<object, object>;
}

/** Returns a service and the types that it needs, in the JSON format of protobufjs. */
function namespaceOf(service: string): INamespace {
  const root: INamespace = {};
  const add = (name: string, json: object): void => {
    const path = name.split(".");
    let scope = root;
    for (const part of path) {
      scope.nested ??= {};
      scope.nested[part] ??= {};
      scope = scope.nested[part] as INamespace;
    }
    Object.assign(scope, json);
  };
  const methods = Object.entries(services[service] ?? {});
  const toJson = methods.map(([name, { request, response, ...streams }]) => [
    name,
    { requestType: `.${request}`, responseType: `.${response}`, ...streams },
  ]);
  add(service, { methods: Object.fromEntries(toJson) });
  for (const name of withUsedTypes(methods.flatMap(([, { request, response }]) => [request, response])))
    add(name, types[name]?.json ?? {});
  return root;
}
