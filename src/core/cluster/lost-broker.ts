/** A broker that a recovery has declared lost stays in the metadata, with an incarnation that no disk has. */
import type { BrokerInfo } from "./view.ts";

const PREFIX = "lost-";

export const lostIncarnation = (clusterId: string, nodeId: number): string => `${PREFIX}${nodeId}-${clusterId}`;

export const isLost = (broker: Pick<BrokerInfo, "incarnation"> | undefined): boolean =>
  broker?.incarnation.startsWith(PREFIX) === true;
