/**
 * The sessions of a coordinator in a backup: pages that are JSON lists of rows. Later releases must read this format.
 * Unlike a snapshot, each page can be checked before it is committed, and the snapshot's format stays free to change.
 */
import { QuireError } from "../../../../../base/errors.ts";
import { KIB, MIB } from "../../../../../base/limits.ts";
import { shown } from "../../../../../base/shown.ts";
import { mqttLimits } from "../../../model/mqtt-limits.ts";
import { filterProblem, isShared, nameProblem, sizeProblem } from "../../../model/names.ts";
import type { Grant } from "../../../model/subscription.ts";

/** An offset for each of some sources. A source is the id of a partition in the saved cluster. */
export type SavedCut = readonly (readonly [source: number, offset: number])[];

/** Sources come first, and runs last. The other rows belong to the session or the member before them. */
export type SavedRow =
  /** The position is -1 if no subscription has needed the source. */
  | readonly ["source", source: number, topicId: string, partition: number, position: number]
  | readonly [
      "session",
      clientId: string,
      serial: number,
      user: string,
      expiryMs: number,
      lost: number,
      lastInflightSerial: number,
    ]
  /** The subscription has taken the runs of its filter before `taken`. */
  | readonly ["subscription", filter: string, grant: Grant, taken: SavedCut]
  | readonly ["scan", filter: string, cut: SavedCut, after: string]
  | readonly [
      "flight",
      source: number,
      offset: number,
      serial: number,
      grants: readonly Grant[],
      isReleased: boolean,
      retainedName: string,
    ]
  | readonly ["received", packetId: number]
  | readonly ["member", filter: string, clientId: string, session: number]
  | readonly ["loan", source: number, offset: number, isClaimed: boolean]
  | readonly ["group", lost: number, taken: SavedCut]
  | readonly ["run", filter: string, source: number, runs: readonly (readonly [offset: number, count: number])[]];

export type RowOf<Kind extends SavedRow[0]> = Extract<SavedRow, { readonly 0: Kind }>;

export const savedLimits = {
  /** A page ends with the row that reaches this size. */
  pageBytes: 512 * KIB,
  pageBytesMax: MIB,
  /** All pages of a coordinator. Even with every character escaped, they fit into the string of a snapshot. */
  stagedBytes: 3 * mqttLimits.coordinator.sessionBytes,
  /** The pages of an interrupted restore are kept this long. */
  stagedMs: 7 * 86_400_000,
} as const;

type Check = (value: unknown) => boolean;

const NUMBER_MAX = 2 ** 48;

const within =
  (min: number, max = NUMBER_MAX): Check =>
  (value) =>
    Number.isInteger(value) && (value as number) >= min && (value as number) <= max;
const text =
  (holds: (text: string) => boolean): Check =>
  (value) =>
    typeof value === "string" && holds(value);
const list =
  (check: Check, min = 0): Check =>
  (value) =>
    Array.isArray(value) && value.length >= min && value.every(check);
const tuple =
  (...checks: Check[]): Check =>
  (value) =>
    Array.isArray(value) && value.length === checks.length && checks.every((check, at) => check(value[at]));

const count = within(0);
const flag: Check = (value) => typeof value === "boolean";
const grant: Check = (value) => within(0, 0xffff_ffff)(value) && (value as number) % 4 !== 3;
const short = text(({ length }) => length <= mqttLimits.nameBytes);
const clientId = text((id) => id !== "" && Buffer.byteLength(id) <= mqttLimits.clientIdBytes);
const filter = text((each) => (filterProblem(each) ?? sizeProblem(each)) === undefined);
const sharedFilter = text((each) => filter(each) && isShared(each));
const nameOrEmpty = text((name) => name === "" || (nameProblem(name) ?? sizeProblem(name)) === undefined);
const cut = list(tuple(count, count));

const SHAPES: ReadonlyMap<unknown, Check> = new Map(
  Object.entries({
    source: tuple(count, short, count, within(-1)),
    session: tuple(clientId, count, short, within(1, Number.MAX_SAFE_INTEGER), count, count),
    subscription: tuple(filter, grant, cut),
    scan: tuple(filter, cut, short),
    flight: tuple(within(-1), within(-NUMBER_MAX), within(1), list(grant, 1), flag, nameOrEmpty),
    received: tuple(within(1, 0xffff)),
    member: tuple(sharedFilter, clientId, count),
    loan: tuple(count, count, flag),
    group: tuple(count, cut),
    run: tuple(filter, count, list(tuple(count, within(1)))),
  } satisfies Record<SavedRow[0], Check>),
);

/**
 * Checks each row by itself. `importRows` accepts any sequence of such rows.
 *
 * @param isOwn whether a client id or a shared filter belongs to the coordinator
 * @throws QuireError INVALID_FIELD
 */
export function checkPage(page: string, isOwn: (key: string) => boolean): void {
  const bytes = Buffer.byteLength(page);
  if (bytes > savedLimits.pageBytesMax) refuse(`has ${bytes} bytes, and the limit is ${savedLimits.pageBytesMax}`);
  const rows = parse(page);
  if (!Array.isArray(rows)) refuse("is no JSON list");
  for (const [at, row] of rows.entries()) {
    if (!Array.isArray(row) || !SHAPES.get(row[0])?.(row.slice(1))) refuse(`has an invalid row at position ${at}`);
    if ((row[0] === "session" || row[0] === "member") && !isOwn(row[1]))
      refuse(`has ${shown(row[1])}, which belongs to another coordinator`);
  }
}

function parse(page: string): unknown {
  try {
    return JSON.parse(page);
  } catch {
    return undefined;
  }
}

function refuse(problem: string): never {
  const description = `the page of MQTT sessions ${problem}; send the pages as ExportMqttSessions has returned them`;
  throw new QuireError("INVALID_FIELD", description, { fields: [{ field: "page", description }] });
}
