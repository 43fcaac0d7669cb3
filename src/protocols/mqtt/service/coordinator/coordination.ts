import type { Tables } from "../../state/sessions/tables.ts";
import type { MqttRouting } from "../mqtt-routing.ts";
import type { CoordinatorWriter } from "./coordinator-writer.ts";
import type { CoordinatorParts } from "./coordinators.ts";

/** What the parts of a coordinator share. They only read the tables, and change them through the writer. */
export interface Coordination {
  readonly routing: MqttRouting<CoordinatorParts>;
  readonly tables: Tables;
  readonly writer: CoordinatorWriter;
  /** Aborted when the coordinator ends. */
  readonly signal: AbortSignal;
}

/**
 * The period of a coordinator's timer. Its parts count ticks and not time, so that a stall of this broker condemns no
 * host.
 */
export const TICK_MS = 250;
