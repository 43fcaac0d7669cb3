/**
 * Notices at a broker's start that its data folder was copied or moved. The object store alone cannot tell that from a
 * restart.
 */
import { stat } from "node:fs/promises";
import { dirname } from "node:path";
import { portOf } from "../base/address.ts";
import type { FolderPlace } from "../core/broker/tiers/tiers-port.ts";
import { type FoundingRecord, founderOf } from "../core/cluster/formation/cluster-membership.ts";
import type { BrokerInfo } from "../core/cluster/view.ts";
import type { DataFolder } from "../core/storage/data-folder.ts";
import type { Files } from "../core/storage/files.ts";
import { TimeFile } from "../core/storage/time-file.ts";
import type { Config } from "../server/config/settings.ts";

const KEY = "place";

/** The properties of a folder that a copy of its files does not inherit. */
export interface FolderMark {
  readonly inode: string;
  /** Absent if the system does not tell it. */
  readonly bornMs?: number | undefined;
}

interface Place extends FolderMark {
  readonly clusterId: string;
  /** Each is empty if the system chooses the port. */
  readonly addresses: readonly [clients: string, peers: string];
}

interface NotedPlace extends Place {
  /** Stays set over restarts until the store knows of the move. */
  readonly hasMoved: boolean;
}

interface PlaceOptions {
  readonly config: Config;
  readonly ports: {
    readonly files: Files;
    readonly folderMark?: ((path: string) => Promise<FolderMark>) | undefined;
  };
  readonly folder: DataFolder;
  readonly founding: FoundingRecord;
  readonly self: BrokerInfo;
}

export async function folderMark(path: string): Promise<FolderMark> {
  const [own, ...others] = await Promise.all([
    stat(path, { bigint: true }),
    stat(dirname(path), { bigint: true }),
    stat("/", { bigint: true }),
  ]);
  // Without the system call statx, Node.js reports the time of the last change as the time of birth.
  const isBirth = own.birthtimeMs > 0n && [own, ...others].some(({ birthtimeNs, ctimeNs }) => birthtimeNs !== ctimeNs);
  return { inode: String(own.ino), bornMs: isBirth ? Number(own.birthtimeMs) : undefined };
}

/**
 * Notes the present place in the folder. Call it before the broker saves the cluster time. Returns undefined for a
 * broker without an object store.
 */
export async function notePlace(options: PlaceOptions): Promise<FolderPlace | undefined> {
  const { config, ports, folder, founding, self } = options;
  if (config.tiering.store === "" || ports.folderMark === undefined) return undefined;
  const unlessChosen = (listen: string, address: string): string => (portOf(listen) === 0 ? "" : address);
  const addresses = [
    unlessChosen(config.listen, self.address),
    unlessChosen(config.peerListen, self.peerAddress),
  ] as const;
  const place = { ...(await ports.folderMark(folder.logs)), clusterId: founding.clusterId, addresses };
  const note = (hasMoved: boolean): Promise<void> =>
    folder.store.put(KEY, Buffer.from(JSON.stringify({ ...place, hasMoved } satisfies NotedPlace)));
  const noted = await folder.store.get(KEY);
  const hasMoved =
    noted === undefined ? await seemsMoved(place, options) : differs(place, JSON.parse(noted.toString()));
  await note(hasMoved);
  return { hasMoved, settle: () => note(false) };
}

function differs(place: Place, noted: NotedPlace): boolean {
  // A recovery gives the cluster a new id, and takes the store over.
  if (noted.clusterId !== place.clusterId) return false;
  const isReborn = place.bornMs !== undefined && noted.bornMs !== undefined && place.bornMs !== noted.bornMs;
  const hasNewAddress = place.addresses.some(
    (address, at) => address !== "" && noted.addresses[at] !== "" && address !== noted.addresses[at],
  );
  return noted.hasMoved || noted.inode !== place.inode || isReborn || hasNewAddress;
}

/**
 * Releases up to 0.3.0 have noted no place. Their folder has moved if it is younger than its content, or if a founder
 * has left its first address.
 */
async function seemsMoved(
  { bornMs = 0, addresses: [, peerAddress] }: Place,
  { config, ports, founding, self }: PlaceOptions,
): Promise<boolean> {
  const savedMs = await new TimeFile(ports.files, config.dataFolder).load();
  const first = founderOf(founding, self)?.peerAddress ?? peerAddress;
  return bornMs > (savedMs ?? bornMs) || (peerAddress !== "" && peerAddress !== first);
}
