/** Finds and publishes the wills that a device has left at this coordinator under other client ids. */
import { abortable } from "../../../../base/waiting.js";
import type { Connection } from "../../state/sessions/stored-session.js";
import type { Tables } from "../../state/sessions/tables.js";
import type { RequestParts } from "./host-requests.js";

/** A new connection with a will. */
export interface Newcomer {
  readonly device: string;
  readonly clientId: string;
}

/** A will that more sessions of one coordinator have is that of a fleet, and identifies no device. */
const TWINS_MAX = 8;

export const hasEarlierWills = (tables: Tables, newcomer: Newcomer): boolean =>
  unsentOf(tables, newcomer).length > 0 || connectionsOf(tables, newcomer).length > 0;

/**
 * Ends the device's connections that are no longer open, and resolves when their wills are in their topics. The wills
 * are brought forward and never dropped, so a client that imitates a device suppresses nothing.
 *
 * @throws QuireError if the coordinator ends
 */
export async function sendEarlierWills(parts: RequestParts, newcomer: Newcomer): Promise<void> {
  const { tables, writer, hosts, outboxRelay, signal } = parts;
  await Promise.all(
    connectionsOf(tables, newcomer).map(async ({ host, seat }) => {
      if (!(await abortable(hosts.isOpen({ host, seat }), signal)))
        await writer.commit({ kind: "disconnect", sendsWill: true, host, seat });
    }),
  );
  const serials = unsentOf(tables, newcomer);
  await abortable(new Promise<void>((resolve) => outboxRelay.after(serials, resolve)), signal);
}

function unsentOf({ outbox }: Tables, { device }: Newcomer): number[] {
  const serials = outbox.byDevice.get(device);
  return serials.size > TWINS_MAX ? [] : [...serials];
}

function connectionsOf({ sessions }: Tables, { device, clientId }: Newcomer): Connection[] {
  const twins = sessions.byDevice.get(device);
  if (twins.size > TWINS_MAX) return [];
  return [...twins].flatMap((session) => (session.clientId === clientId ? [] : (session.connection ?? [])));
}
