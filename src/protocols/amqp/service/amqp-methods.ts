import type { Edge } from "../../../api/edge.js";
import { ADMIN_MS, type MethodRow, onlyFor, unary } from "../../../api/method-row.js";
import { altersCluster, bySession, filtered } from "../../../api/security/needs.js";
import { shortened } from "../../../base/shown.js";
import { amqpService } from "../model/amqp-rpcs.js";
import type { AmqpRouting } from "./amqp-routing.js";
import * as amqp from "./amqp-service.js";

/**
 * The handlers of changes check the same permissions as the AMQP listener, and record each change. Brokers forward the
 * changes as commands.
 */
export const amqpMethods: readonly MethodRow<Edge & AmqpRouting>[] = onlyFor("clients", [
  unary(amqpService.ListAmqpObjects, {
    deadlineMs: ADMIN_MS,
    writes: false,
    needs: filtered,
    handle: amqp.listAmqpObjects,
  }),
  unary(amqpService.DeclareAmqpObject, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: bySession,
    usesSession: true,
    handle: (edge, request, _context, { session }) => amqp.declareAmqpObject(edge, request, session),
  }),
  unary(amqpService.DeleteAmqpObject, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: bySession,
    usesSession: true,
    handle: (edge, request, _context, { session }) => amqp.deleteAmqpObject(edge, request, session),
  }),
  unary(amqpService.PurgeAmqpQueue, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: bySession,
    usesSession: true,
    change: ({ vhost, name }) => ({ vhost: shortened(vhost), name: shortened(name) }),
    handle: (edge, request, _context, { session }) => amqp.purgeAmqpQueue(edge, request, session),
  }),
  // The definitions may contain passwords. The handler records each change.
  unary(amqpService.ImportDefinitions, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: altersCluster,
    usesSession: true,
    change: ({ vhost, dryRun }) => (dryRun ? undefined : { vhost: shortened(vhost) }),
    carriesSecret: ({ json }) => /"password(_hash)?"\s*:\s*"[^"]/.test(json),
    handle: (edge, request, _context, { session }) => amqp.importDefinitions(edge, request, session),
  }),
]);
