import type { Edge } from "../../../api/edge.js";
import { ADMIN_MS, APPEND_MS, LOOKUP_MS, type MethodRow, unary } from "../../../api/method-row.js";
import { filtered } from "../../../api/security/needs.js";
import { READ, writeOf } from "../../../api/security/usage.js";
import { whole } from "../../../server/listener/grpc/method-rules.js";
import { onTopic } from "../../../server/routing/needs.js";
import { backupService, transactionService } from "../../../wire/services.js";
import {
  countHalfMessages,
  decideHalfMessage,
  exportHalfMessages,
  listHalfMessages,
  restoreHalfMessages,
} from "./half-message-service.js";
import type { RocketmqRouting } from "./rocketmq-routing.js";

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
