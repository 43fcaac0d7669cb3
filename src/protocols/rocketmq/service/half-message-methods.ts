import type { Edge } from "../../../api/edge.ts";
import { ADMIN_MS, APPEND_MS, LOOKUP_MS, type MethodRow, unary } from "../../../api/method-row.ts";
import { filtered } from "../../../api/security/needs.ts";
import { READ, writeOf } from "../../../api/security/usage.ts";
import { whole } from "../../../server/listener/grpc/method-rules.ts";
import { onTopic } from "../../../server/routing/needs.ts";
import { backupService, transactionService } from "../../../wire/services.ts";
import {
  countHalfMessages,
  decideHalfMessage,
  exportHalfMessages,
  listHalfMessages,
  restoreHalfMessages,
} from "./half-message-service.ts";
import type { RocketmqRouting } from "./rocketmq-routing.ts";

export const halfMessageMethods: readonly MethodRow<Edge & RocketmqRouting>[] = [
  unary(transactionService.CountHalfMessages, {
    deadlineMs: LOOKUP_MS,
    writes: false,
    needs: filtered,
    handle: countHalfMessages,
  }),
  unary(transactionService.ListHalfMessages, {
    deadlineMs: ADMIN_MS,
    writes: false,
    needs: ({ topic }) => [onTopic("read", topic)],
    handle: listHalfMessages,
  }),
  unary(transactionService.DecideHalfMessage, {
    deadlineMs: APPEND_MS,
    writes: true,
    needs: ({ topic }) => [onTopic("alter", topic)],
    change: whole,
    handle: decideHalfMessage,
  }),
  unary(backupService.ExportHalfMessages, {
    deadlineMs: APPEND_MS,
    writes: false,
    needs: ({ partition }) => [onTopic("read", partition?.topic ?? "")],
    usage: {
      request: () => READ,
      response: ({ page }) => ({ records: 0, bytes: page?.length ?? 0 }),
      pacesResponse: true,
    },
    isTunnelled: true,
    handle: exportHalfMessages,
  }),
  unary(backupService.RestoreHalfMessages, {
    deadlineMs: APPEND_MS,
    writes: true,
    needs: ({ partition: at }) => [onTopic("write", at?.topic ?? ""), onTopic("alter", at?.topic ?? "")],
    usage: { request: ({ page }) => writeOf({ records: 0, bytes: page.length }) },
    isTunnelled: true,
    handle: restoreHalfMessages,
  }),
];
