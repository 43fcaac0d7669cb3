import type { DiskHealth } from "../base/cluster/disk-health.ts";
import type { DiskRoom } from "../base/cluster/disk-room.ts";
import type { LocalView } from "../core/cluster/local-view.ts";
import type { PeerNetwork } from "../core/links/peer-network.ts";
import type { BrokerContext } from "./broker-context.ts";

const HANDS_OVER = "this broker hands its leaderships to brokers with healthy disks";

/** Passes the room and the health of this broker's disk to the log, the cluster view and the other brokers. */
export function announceDisk(context: BrokerContext, view: LocalView, network: PeerNetwork): void {
  const { disk, config, logger } = context;
  const { space, monitor } = disk;
  const roomChanged = (room: DiskRoom): void => {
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
  const healthChanged = (): void => {
    const { health } = monitor;
    if (health === view.diskHealthOf(view.self)) return;
    view.onDiskHealth(view.self, health);
    network.announceDiskHealth(health);
    logHealth(context, health);
  };
  space.watch(roomChanged);
  if (space.room !== "enough") roomChanged(space.room);
  monitor.watch(healthChanged);
  monitor.start();
  healthChanged();
}

function logHealth({ disk, config, logger }: BrokerContext, health: DiskHealth): void {
  const { failure, sickForMs } = disk.monitor;
  // A hung disk may also lack space, but that error does not explain the hang.
  const fields = { health, ...(failure && health !== "hung" && { why: failure.message }) };
  if (health === "healthy") logger.info(fields, "the disk is healthy again, and this broker may lead");
  else if (sickForMs === undefined) logger.info(fields, "this broker may lead again when its disk has stayed well");
  else if (health === "full") logger.warn(fields, `the disk lacks space: ${HANDS_OVER}`);
  else if (health === "failing") logger.error(fields, `the disk fails to write: ${HANDS_OVER}`);
  else logger.error({ ...fields, hungAfterMs: config.disk.hungAfterMs }, `the disk hangs: ${HANDS_OVER}`);
}
