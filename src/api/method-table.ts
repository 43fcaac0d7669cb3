import type { ServiceDefinition, UntypedServiceImplementation } from "@grpc/grpc-js";
import { assert } from "../base/assert.ts";
import type { CallPipeline } from "../server/listener/grpc/call-pipeline.ts";
import { serviceOf } from "../wire/method.ts";
import type { LargeRequestRule } from "../wire/server/large-request-shapes.ts";
import { loadedService } from "../wire/server/loaded-service.ts";
import type { RpcServer } from "../wire/transport.ts";
import type { MethodRow, MethodTable } from "./method-row.ts";
import { adminMethods, clusterMethods, operationsMethods } from "./methods/admin-methods.ts";
import { backupMethods, copyMethods } from "./methods/backup-methods.ts";
import { groupMethods, transactionMethods } from "./methods/group-methods.ts";
import { peerMethods } from "./methods/peer-methods.ts";
import { queueMethods } from "./methods/queue-methods.ts";
import { fetchMethods, produceMethods } from "./methods/record-methods.ts";
import { securityMethods } from "./methods/security-methods.ts";
import { connectionMethods, statisticsMethods } from "./methods/statistics-methods.ts";
import type { ServerEdge } from "./server-edge.ts";

/** Reflection lists the services in this order. */
const CORE_ROWS: readonly MethodRow[] = [
  ...produceMethods,
  ...fetchMethods,
  ...groupMethods,
  ...queueMethods,
  ...transactionMethods,
  ...clusterMethods,
  ...adminMethods,
  ...operationsMethods,
  ...copyMethods,
  ...backupMethods,
  ...statisticsMethods,
  ...securityMethods,
  ...connectionMethods,
  ...peerMethods,
];

/** Returns the rows of the core together with those of the protocols. */
export function createMethodTable(protocolRows: readonly MethodRow[] = []): MethodTable {
  const rows = [...CORE_ROWS, ...protocolRows];
  const table = new Map(rows.map((row) => [row.method.path, row]));
  assert(table.size === rows.length, "no method has two rows");
  return table;
}

/** Returns the rows that the server for clients or the one for brokers has. */
export const rowsFor = (server: "clients" | "brokers", table: MethodTable): MethodRow[] =>
  [...table.values()].filter(({ onlyFor = server }) => onlyFor === server);

/** Returns the full names of the services to which the rows belong. */
export const serviceNames = (rows: readonly MethodRow[]): string[] => [
  ...new Set(rows.map(({ method: { path } }) => path.slice(1, path.lastIndexOf("/")))),
];

/** Adds the methods of the rows to a server. It answers the other methods of their services with UNIMPLEMENTED. */
export function addMethods(
  server: Pick<RpcServer, "addService">,
  rows: readonly MethodRow[],
  edge: ServerEdge,
  calls: CallPipeline,
): void {
  const byPath = new Map(rows.map((row) => [row.method.path, row]));
  for (const service of new Set(rows.map(({ method }) => serviceOf(method)))) {
    const methods: Record<string, ServiceDefinition[string] & LargeRequestRule> = {};
    const handlers: UntypedServiceImplementation = {};
    for (const [name, method] of Object.entries(loadedService(service))) {
      const row = byPath.get(method.path);
      if (row === undefined) continue;
      methods[name] = { ...method, contentPath: row.contentPath };
      handlers[name] = row.handler(calls, edge);
    }
    server.addService(methods, handlers);
  }
}
