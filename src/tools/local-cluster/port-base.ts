/** The option `--port-base` of `quire dev` and `quire init`, from which all ports of a broker follow. */
import { QuireError } from "../../base/errors.ts";

export const PORT_BASE = 9701;
/**
 * The port for other brokers is this much above a broker's port for clients, and the port for HTTP is this much below.
 */
export const PORT_DISTANCE = 100;
const PORT_BASE_MIN = PORT_DISTANCE + 1;
/** The highest possible port is 65,535. */
const PORT_BASE_MAX = 65_400;

/** @throws QuireError INVALID_FIELD */
export function checkPortBase(portBase: number, option = "--port-base"): number {
  if (Number.isInteger(portBase) && portBase >= PORT_BASE_MIN && portBase <= PORT_BASE_MAX) return portBase;
  throw new QuireError(
    "INVALID_FIELD",
    `${option} ${portBase} is not a port from ${PORT_BASE_MIN} to ${PORT_BASE_MAX}`,
  );
}
