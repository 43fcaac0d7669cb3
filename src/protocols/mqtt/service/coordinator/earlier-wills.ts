/** Finds and settles the wills that a device has left at this coordinator under other client ids. */
import { abortable } from "../../../../base/waiting.ts";
import type { Newcomer } from "../../state/sessions/steps.ts";
import type { Connection } from "../../state/sessions/stored-session.ts";
import type { Tables } from "../../state/sessions/tables.ts";
import type { RequestParts } from "./host-requests.ts";

export const hasEarlierWills = (tables: Tables, newcomer: Newcomer): boolean =>
  unsentOf(tables, newcomer).length > 0 ||
  similarOf(tables, newcomer).length > 0 ||
  tables.sessions.replacedBy(newcomer).length > 0;

/**
 * Resolves when each identical will of an earlier connection is cancelled or in its topic. A will with another payload
 * may be that of another device, so it is never cancelled. It is brought forward if its connection is no longer open.
 *
 * @throws QuireError if the coordinator ends
 */
export async function settleEarlierWills(parts: RequestParts, newcomer: Newcomer): Promise<void> {
  const { tables, writer, hosts, outboxRelay, signal } = parts;
  await Promise.all([
    writer.commit({ kind: "replace", newcomer }),
    ...similarOf(tables, newcomer).map(async ({ host, seat }) => {
      if (!(await abortable(hosts.isOpen({ host, seat }), signal)))
        await writer.commit({ kind: "disconnect", sendsWill: true, host, seat });
    }),
  ]);
  const serials = unsentOf(tables, newcomer);
  await abortable(new Promise<void>((resolve) => outboxRelay.after(serials, resolve)), signal);
}

const unsentOf = ({ outbox: { byDevice } }: Tables, newcomer: Newcomer): number[] => [
  ...byDevice.identical(newcomer),
  ...byDevice.similar(newcomer),
];

const similarOf = ({ sessions }: Tables, newcomer: Newcomer): Connection[] =>
  sessions.byDevice
    .similar(newcomer)
    .flatMap(({ clientId, will, connection }) =>
      clientId === newcomer.clientId || will?.device?.key === newcomer.key ? [] : (connection ?? []),
    );
