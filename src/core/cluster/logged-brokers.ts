import { decodeListeners } from "../../base/cluster/listener-addresses.ts";
import { indexPlus } from "../../base/ids.ts";
import { MIB } from "../../base/limits.ts";
import { EntryKind, type Replica } from "../replica/replica-ports.ts";
import type { StoredBroker } from "./metadata/brokers.ts";
import { decodeCommand } from "./metadata/metadata-command.ts";
import type { BrokerInfo } from "./view.ts";

const READ_BYTES_MAX = MIB;
const REGISTRATION = Buffer.from('"register-broker"');

/**
 * Returns the brokers that are registered in the entries of the metadata's log that are not applied yet, the latest
 * registration of each. Reads nothing if the applied metadata has all members of the log's configuration.
 *
 * After a crash, a broker applies these entries only when a leader reports them as committed. If the voters have
 * changed in them, the applied metadata names only former brokers, and the present voters could never connect to each
 * other and elect that leader. The log has the registration of each of its voters, because a broker is registered
 * before it becomes a member.
 *
 * @throws QuireError an error of `Log.read`; UNSUPPORTED for a command of a newer release
 */
export async function loggedBrokers(
  { configuration, appliedIndex, log }: Pick<Replica, "configuration" | "appliedIndex" | "log">,
  applied: Iterable<StoredBroker>,
): Promise<BrokerInfo[]> {
  const known = new Set([...applied].map(({ metadataReplicaId }) => metadataReplicaId));
  if (
    [...configuration.voters, ...configuration.learners, ...(configuration.incoming?.voters ?? [])].every(
      ({ replicaId }) => known.has(replicaId),
    )
  )
    return [];
  const brokers = new Map<number, BrokerInfo>();
  const through = log.lastIndex;
  for (let next = indexPlus(appliedIndex, 1); next <= through;) {
    const frames = await log.read(next, through, READ_BYTES_MAX);
    if (frames.length === 0) break;
    next = indexPlus(next, frames.length);
    for (const { kind, body } of frames) {
      const command = kind === EntryKind.command && body.includes(REGISTRATION) ? decodeCommand(body) : undefined;
      if (command?.kind === "register-broker") brokers.set(command.broker.nodeId, decodeListeners(command.broker));
    }
  }
  return [...brokers.values()];
}
