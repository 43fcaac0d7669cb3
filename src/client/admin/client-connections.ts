import {
  CONNECTION_ORDERS,
  type ConnectionDescription,
  type ConnectionOrder,
  type ConnectionSelection,
} from "../../base/connections/connection-description.ts";
import { parseConnectionId } from "../../base/connections/connection-id.ts";
import { QuireError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { shown } from "../../base/shown.ts";
import { connectionFrom } from "../../wire/messages/connection-messages.ts";
import { connectionService } from "../../wire/services.ts";
import type { CallLimits } from "../connection/calls.ts";
import type { Metadata } from "../connection/metadata.ts";
import { checkNames, checkNumber, refuse } from "../options/option-checks.ts";
import type { StatisticsPage } from "./statistics-page.ts";

export interface ListConnectionsOptions extends ConnectionSelection, CallLimits {
  /**
   * Default: `age`. Rates change between two requests, so the pages of the other orders can repeat or miss a
   * connection.
   */
  readonly order?: ConnectionOrder | undefined;
  /** At most 1,000. Default: 100. */
  readonly pageSize?: number | undefined;
  /** `next` of the previous page. */
  readonly after?: string | undefined;
}

export interface ConnectionPage extends StatisticsPage<ConnectionDescription> {
  /** The node ids of the brokers that did not answer. Their connections are missing. */
  readonly unreportedBrokers: readonly number[];
}

const PAGE_SIZE = { value: 100, min: 1, max: limits.pageSize };
const NODE_ID = { value: 0, min: 1, max: limits.nodeIdMax };
const LIST_NAMES = [
  "id",
  "nodeId",
  "user",
  "protocol",
  "clientId",
  "topic",
  "contains",
  "order",
  "pageSize",
  "after",
  "timeoutMs",
  "signal",
];

/**
 * Lists and closes the connections of all clients of the cluster, in all protocols. `Quire.connections` returns this
 * object.
 */
export class ClientConnections {
  readonly #metadata: Metadata;

  /** @internal */
  constructor(metadata: Metadata) {
    this.#metadata = metadata;
  }

  /**
   * Returns a page of the open connections.
   *
   * @throws QuireError INVALID_SETTING, BROKER_NOT_FOUND
   */
  async list(options: ListConnectionsOptions = {}): Promise<ConnectionPage> {
    checkNames("list", options, LIST_NAMES);
    const {
      id,
      nodeId,
      user,
      protocol,
      clientId,
      topic,
      contains,
      order = "age",
      pageSize = PAGE_SIZE.value,
      after,
      ...callLimits
    } = options;
    if (!CONNECTION_ORDERS.includes(order))
      refuse("order", `order is ${shown(order)}; use one of ${CONNECTION_ORDERS.join(", ")}`);
    if (nodeId !== undefined) checkNumber("nodeId", nodeId, NODE_ID);
    const paging = {
      order: CONNECTION_ORDERS.indexOf(order),
      pageSize: checkNumber("pageSize", pageSize, PAGE_SIZE),
      pageToken: after,
    };
    const request = { id, nodeId, user, protocol, clientId, topic, contains, ...paging };
    const page = await this.#metadata.calls.call(connectionService.ListConnections, request, callLimits);
    const { connections, nextPageToken, total, unreportedBrokers } = page;
    return { items: connections.map(connectionFrom), total, next: nextPageToken || undefined, unreportedBrokers };
  }

  /**
   * Closes a connection. Most clients connect again at once; to keep one out, revoke its credential or its permissions
   * first.
   *
   * @throws QuireError INVALID_FIELD, CONNECTION_NOT_FOUND; NOT_READY if the broker of the connection is down
   */
  async close(id: string, callLimits: CallLimits = {}): Promise<void> {
    parseConnectionId(id);
    let mayBeClosed = false;
    try {
      await this.#metadata.calls.call(connectionService.CloseConnection, { id }, callLimits, () => {
        mayBeClosed = true;
      });
    } catch (error) {
      if (!(mayBeClosed && error instanceof QuireError && error.reason === "CONNECTION_NOT_FOUND")) throw error;
    }
  }
}
