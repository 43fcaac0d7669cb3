import { QuireError } from "../errors.ts";
import { shown } from "../shown.ts";

export interface ConnectionId {
  readonly nodeId: number;
  /** A random text for each start of the broker, so that an old id never names a new connection. */
  readonly run: string;
  /** Counts the connections of one run. */
  readonly serial: number;
}

const ID = /^([1-9]\d{0,8})-([0-9a-z]{6})-([1-9]\d{0,14})$/;

export const formatConnectionId = ({ nodeId, run, serial }: ConnectionId): string => `${nodeId}-${run}-${serial}`;

export const isConnectionId = (text: string): boolean => ID.test(text);

/** @throws QuireError INVALID_FIELD */
export function parseConnectionId(id: string): ConnectionId {
  const [, nodeId, run, serial] = ID.exec(id) ?? [];
  if (run !== undefined) return { nodeId: Number(nodeId), run, serial: Number(serial) };
  const description = `${shown(id)} is not the id of a connection; use one from "quire connection list", such as 2-k3f9xa-17`;
  throw new QuireError("INVALID_FIELD", description, {
    details: { field: "id" },
    fields: [{ field: "id", description }],
  });
}

export const connectionNotFound = (id: string): QuireError =>
  new QuireError(
    "CONNECTION_NOT_FOUND",
    `connection ${id} is not open; a client that connects again gets a new id, which "quire connection list" shows`,
    {
      details: { id },
    },
  );
