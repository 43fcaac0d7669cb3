import type { FieldTable } from "../../model/field-table.js";
import type { ChannelHost } from "../channel/channel.js";
import type { ServerIdentity } from "../server-properties.js";
import type { InputBudget } from "./input-memory.js";

/** The state that the connections of a listener share. */
export interface AmqpEdge extends Pick<ChannelHost, "routing" | "logger" | "metrics" | "createParts"> {
  readonly identity: ServerIdentity;
  readonly serverProperties: FieldTable;
  readonly budget: InputBudget;
  readonly isBrokerStopping: () => boolean;
}
