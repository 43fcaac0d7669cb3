/** Removes from the JSON of the API what depends on time, on the machine, or on other sequences. */
import { fieldAt } from "../field-at.ts";
import type { Request } from "./step.ts";

/** Only the type of these fields is compared. */
const VARYING = new Set(["node", "rate", "connected_at", "time", "ports", "rabbitmq_version", "product_version"]);
/** These describe the whole cluster, which other sequences use too. Only their form is compared. */
const SHARED = new Set(["GET overview", "GET nodes", "GET cluster-name"]);

export interface Own {
  /** The name of the sequence. */
  readonly match: string;
  /** The roles of its open connections, by the client's port. */
  readonly ports: ReadonlyMap<unknown, string>;
}

const mapFields = (json: object, map: (value: unknown, key: string) => unknown): object =>
  Object.fromEntries(Object.entries(json).map(([key, value]) => [key, map(value, key)]));

function formOf(json: unknown): unknown {
  if (Array.isArray(json)) return json.slice(0, 1).map(formOf);
  return typeof json === "object" && json !== null ? mapFields(json, formOf) : typeof json;
}

/** The hash of a binding's arguments is a generated id. */
export const withoutHash = (key: string): string => key.replace(/~[\w%-]+$/, "~hash");

/** RabbitMQ lists a limit of -1, which a row of the list mentions. */
const limitsIn = (json: unknown): [string, unknown][] =>
  Object.entries(Object(json)).filter(([, limit]) => limit !== -1);

function steadyValue(json: unknown, own: Own, key = ""): unknown {
  if (key === "value" || key === "limits") return Object.fromEntries(limitsIn(json));
  if (VARYING.has(key)) return typeof json;
  if (key === "peer_port") return own.ports.get(json) ?? json;
  // The form of a space is a row of the list.
  if (key === "properties_key") return withoutHash(String(json)).replaceAll("+", "%20");
  if (Array.isArray(json)) return json.map((item) => steadyValue(item, own));
  return typeof json === "object" && json !== null
    ? mapFields(json, (part, name) => steadyValue(part, own, name))
    : json;
}

const portOf = (item: unknown): unknown =>
  fieldAt(item, "peer_port") ??
  fieldAt(item, "connection_details", "peer_port") ??
  fieldAt(item, "channel_details", "peer_port");

/** Connections are listed in the order of their generated names, and definitions and limits in no order. */
const sortedBy = (items: readonly unknown[], keyOf: (item: unknown) => string): unknown[] =>
  items.toSorted((a, b) => Number(keyOf(a) > keyOf(b)) - Number(keyOf(a) < keyOf(b)));

const IDENTITY = ["vhost", "name", "user", "source", "destination", "destination_type", "routing_key", "exchange"];

const identityOf = (item: unknown): string => IDENTITY.map((field) => fieldAt(item, field)).join("\0");

const ownerOf = (item: unknown): object => ({ user: fieldAt(item, "user"), vhost: fieldAt(item, "vhost") });

/** Rows of the list say that Quire does not show these. */
const isOnlyInRabbitmq = (item: unknown): boolean =>
  (fieldAt(item, "value") !== undefined && limitsIn(fieldAt(item, "value")).length === 0) ||
  fieldAt(item, "name") === "amq.rabbitmq.trace" ||
  (fieldAt(item, "user") === "guest" && fieldAt(item, "read") !== undefined);

export function steadyJson({ route, at }: Request, json: unknown, own: Own): unknown {
  if (SHARED.has(route)) return formOf(json);
  const ownItems = (items: readonly unknown[]): readonly unknown[] =>
    items.filter((item) => !isOnlyInRabbitmq(item) && (at.length > 0 || JSON.stringify(item).includes(own.match)));
  if (/^GET definitions/.test(route) && fieldAt(json, "error") === undefined) {
    const lists = mapFields(Object(json), (list) =>
      Array.isArray(list) ? sortedBy(ownItems(list), identityOf) : list,
    );
    return steadyValue(lists, own);
  }
  if (!Array.isArray(json)) return steadyValue(json, own);
  if (route.includes("limits")) return steadyValue(sortedBy(ownItems(json), identityOf), own);
  if (!/connections|channels|consumers/.test(route)) return steadyValue(ownItems(json), own);
  // RabbitMQ's list of a user's connections has no ports.
  if (route.includes("username"))
    return steadyValue(
      sortedBy(json.filter((item) => fieldAt(item, "vhost") === own.match).map(ownerOf), identityOf),
      own,
    );
  const ofClients = json.filter((item) => own.ports.has(portOf(item)));
  return steadyValue(
    sortedBy(ofClients, (item) => `${own.ports.get(portOf(item))} ${fieldAt(item, "number")}`),
    own,
  );
}
