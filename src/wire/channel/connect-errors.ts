/** The errors of `Channel.ready`. */
import { QuireError } from "../../base/errors.ts";

export const unreachable = (address: string, why: string): QuireError =>
  new QuireError("BROKER_UNREACHABLE", `broker at ${address} cannot be reached: ${why}`, { details: { address } });

export const channelClosed = (): QuireError => new QuireError("CANCELLED", "the channel was closed");
