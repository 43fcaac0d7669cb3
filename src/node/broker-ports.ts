import type { Clock, ProcessUsage, Random } from "../base/ports.ts";
import { systemClock, systemRandom, systemUsage } from "../base/system-ports.ts";
import type { TierStore } from "../core/broker/tiers/tiers-port.ts";
import { openLevelStore } from "../core/storage/database/level-store.ts";
import { nodeFiles } from "../core/storage/disk/node-files.ts";
import type { Files } from "../core/storage/files.ts";
import type { OpenStore } from "../core/storage/replica-store.ts";
import type { Config } from "../server/config/settings.ts";
import { listenNodeSockets } from "../server/listener/node-sockets.ts";
import type { ListenSockets, ReceiveSockets } from "../server/listener/socket-port.ts";
import type { QuotaExchange, UseReport } from "../server/security/quotas/shared-use.ts";
import { dial } from "../wire/channel/grpc-channel.ts";
import { createServer } from "../wire/server/grpc-server.ts";
import type { CreateServer, Dial } from "../wire/transport.ts";
import { freeAddress } from "./addresses.ts";
import { type FolderMark, folderMark } from "./folder-place.ts";
import type { HeldPorts } from "./held-ports.ts";
import { openTierStore, type TierStoreUser } from "./open-tier-store.ts";

export type { UseReport };

/**
 * The ports through which a broker uses time, randomness, files and the network. The simulation replaces all of them.
 */
export interface BrokerPorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly files: Files;
  /** Absent in the simulation, whose data folders never count as moved. */
  readonly folderMark?: ((path: string) => Promise<FolderMark>) | undefined;
  readonly openStore: OpenStore;
  /** Called if `tiering.store` is set. Absent in a test cluster without a store. */
  readonly openTierStore?: ((config: Config, user: TierStoreUser) => TierStore) | undefined;
  readonly dial: Dial;
  readonly createServer: CreateServer;
  readonly listenSockets: ListenSockets;
  /** These two are present in a broker that a supervisor has started, for `sharePorts` and `shareQuotas`. */
  readonly receiveSockets?: ReceiveSockets;
  readonly quotaExchange?: QuotaExchange;
  /**
   * Returns the address if its port is free, with a free port in place of port 0.
   *
   * @throws QuireError INVALID_SETTING that names `setting`
   */
  readonly freeAddress: (setting: string, address: string, held?: HeldPorts) => Promise<string>;
  /** The id of this process. If another process tries to use the same data folder, its error message names this id. */
  readonly pid: number;
  /** Absent in the simulation. A broker without this port takes no regular measurements. */
  readonly processUsage?: ProcessUsage;
}

export const systemPorts: BrokerPorts = {
  clock: systemClock,
  random: systemRandom,
  files: nodeFiles,
  folderMark,
  openStore: openLevelStore,
  openTierStore,
  dial,
  createServer,
  listenSockets: listenNodeSockets,
  freeAddress,
  pid: process.pid,
  processUsage: systemUsage,
};
