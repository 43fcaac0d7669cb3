import type { DiskRoom } from "../base/cluster/disk-room.js";
import type { PeerNetwork } from "../core/links/peer-network.js";
import type { BrokerContext } from "./broker-context.js";

/**
 * Logs when this broker's disk runs out of room for records or has room again, and announces the change to the other
 * brokers.
 */
export function announceDiskRoom({ disk, config, logger }: BrokerContext, network: PeerNetwork): void {
  const changed = (room: DiskRoom): void => {
    network.announceDiskRoom(room);
    const fields = { room, reserveBytes: config.disk.reserveBytes };
    if (room === "enough") logger.info(fields, "the disk has enough free space again");
    else
      logger.warn(
        fields,
        room === "low"
          ? "the disk is nearly full: records from producers are refused"
          : "the disk is nearly full: records from leaders are refused too",
      );
  };
  disk.space.watch(changed);
  if (disk.space.room !== "enough") changed(disk.space.room);
}
