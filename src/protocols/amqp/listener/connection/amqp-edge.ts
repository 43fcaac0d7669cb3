import type { FieldTable } from "../../model/field-table.ts";
import type { ChannelHost } from "../channel/channel.ts";
import type { ServerIdentity } from "../server-properties.ts";
import type { InputBudget } from "./input-memory.ts";

/** The state that the connections of a listener share. */
export interface AmqpEdge extends Pick<ChannelHost, "routing" | "logger" | "metrics" | "createParts"> {
  readonly identity: ServerIdentity;
  readonly serverProperties: FieldTable;
  readonly budget: InputBudget;
  readonly isBrokerStopping: () => boolean;
}
