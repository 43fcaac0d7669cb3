// Turns `.proto` files into the tables that `src/wire/descriptors.d.ts` declares.
import { resolve } from "node:path";
import protobuf from "protobufjs";
import { root } from "../lib/project.mjs";

/** @param {readonly string[]} paths absolute, or relative to `folder` */
export function describeProtocol(paths, folder = "proto") {
  const files = new protobuf.Root();
  files.resolvePath = (_from, path) => (path.startsWith("google/protobuf/") ? path : resolve(root, folder, path));
  files.loadSync([...paths]).resolveAll();
  const definitions = definitionsIn(files);
  const services = definitions.filter((each) => each instanceof protobuf.Service);
  const types = definitions.filter((each) => !(each instanceof protobuf.Service));
  return {
    services: Object.fromEntries(
      services.map((service) => [nameOf(service), Object.fromEntries(service.methodsArray.map(describeMethod))]),
    ),
    types: Object.fromEntries(
      types.map((type) => [nameOf(type), { json: type.toJSON(), uses: [...new Set(typesUsedBy(type))] }]),
    ),
  };
}

/** @param {protobuf.Method} method */
const describeMethod = ({
  name,
  resolvedRequestType,
  resolvedResponseType,
  requestStream = false,
  responseStream = false,
}) => [
  name,
  { request: nameOf(resolvedRequestType), response: nameOf(resolvedResponseType), requestStream, responseStream },
];

/** @param {protobuf.ReflectionObject | null} definition */
const nameOf = (definition) => definition?.fullName.slice(1) ?? "";

/**
 * Returns the top-level messages, enums and services of a package and of the packages in it.
 *
 * @param {protobuf.Namespace} scope
 * @returns {protobuf.ReflectionObject[]}
 */
const definitionsIn = (scope) =>
  scope.nestedArray.flatMap((each) =>
    each.constructor === protobuf.Namespace ? definitionsIn(/** @type {protobuf.Namespace} */ (each)) : [each],
  );

/**
 * @param {protobuf.ReflectionObject} type
 * @returns {string[]} the names of top-level types
 */
function typesUsedBy(type) {
  if (!(type instanceof protobuf.Type)) return [];
  const own = type.fieldsArray.flatMap(({ resolvedType }) =>
    resolvedType === null ? [] : [nameOf(topLevelOf(resolvedType))],
  );
  return [...own, ...type.nestedArray.flatMap(typesUsedBy)];
}

/**
 * @param {protobuf.ReflectionObject} type
 * @returns {protobuf.ReflectionObject}
 */
const topLevelOf = (type) => (type.parent instanceof protobuf.Type ? topLevelOf(type.parent) : type);
