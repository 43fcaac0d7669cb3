import type { Edge } from "../../../api/edge.ts";
import { ADMIN_MS, type MethodRow, onlyFor, unary } from "../../../api/method-row.ts";
import { altersCluster, bySession, filtered } from "../../../api/security/needs.ts";
import { shortened } from "../../../base/shown.ts";
import { NEVER_WAITS } from "../../../server/listener/grpc/method-rules.ts";
import type {
  GetAmqpMessagesResponse,
  MoveAmqpMessagesResponse,
  PublishAmqpMessageResponse,
} from "../../../wire/generated/messages.ts";
import { amqpService } from "../model/amqp-rpcs.ts";
import type { AmqpRouting } from "./amqp-routing.ts";
import * as amqp from "./amqp-service.ts";
import { describeAmqpObject } from "./definitions/describe-object.ts";
import { getAmqpMessages, moveAmqpMessages, publishAmqpMessage } from "./messages/message-rpcs.ts";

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
  unary(amqpService.DescribeAmqpObject, {
    deadlineMs: ADMIN_MS,
    writes: false,
    needs: bySession,
    usesSession: true,
    handle: (edge, request, _context, { session }) => describeAmqpObject(edge, request, session),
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
  // The handler charges the request with its message.
  unary(amqpService.PublishAmqpMessage, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: bySession,
    usesSession: true,
    usage: NEVER_WAITS,
    change: ({ vhost, message }) => ({
      vhost: shortened(vhost),
      exchange: shortened(message?.exchange ?? ""),
      routingKey: shortened(message?.routingKey ?? ""),
    }),
    changed: ({ routed }: PublishAmqpMessageResponse) => ({ routed }),
    handle: (edge, request, _context, { session }) => publishAmqpMessage(edge, request, session),
  }),
  unary(amqpService.GetAmqpMessages, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: bySession,
    usesSession: true,
    change: ({ vhost, name, mode }) => ({ vhost: shortened(vhost), name: shortened(name), mode: shortened(mode) }),
    changed: ({ messages }: GetAmqpMessagesResponse) => ({ messages: messages.length }),
    handle: (edge, request, _context, { session }) => getAmqpMessages(edge, request, session),
  }),
  unary(amqpService.MoveAmqpMessages, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: bySession,
    usesSession: true,
    change: ({ vhost, name, destination }) => ({
      vhost: shortened(vhost),
      name: shortened(name),
      destination: shortened(destination),
    }),
    changed: ({ moved }: MoveAmqpMessagesResponse) => ({ moved }),
    handle: (edge, request, _context, { session }) => moveAmqpMessages(edge, request, session),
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
