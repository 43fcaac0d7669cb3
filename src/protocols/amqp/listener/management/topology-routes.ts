/**
 * Virtual hosts, exchanges, bindings, policies and definitions. The topology checks the permissions of changes, and
 * audits them.
 */

import { createHash } from "node:crypto";
import { filterInTurns, mapInTurns, sortInTurns } from "../../../../base/scheduler/long-lists.ts";
import { DEFAULT_EXCHANGE_NAME, onExchange } from "../../model/amqp-permissions.ts";
import { describeObject, exchangeNotFound } from "../../model/amqp-refusals.ts";
import { bindingKey } from "../../model/binding-key.ts";
import { defaultQueueTypeOf, textsOf } from "../../model/definitions-file.ts";
import { bindingJson, exchangeJson, policyJson, vhostJson } from "../../model/definitions-json.ts";
import { type AmqpKind, compareNames } from "../../model/descriptions.ts";
import { exchangeTypeOf } from "../../model/exchange-rules.ts";
import { bytesOf } from "../../model/short-text.ts";
import { tableOfJson } from "../../model/table-json.ts";
import {
  type AmqpName,
  type BindingSpec,
  type ExchangeInfo,
  type ExchangeSpec,
  type PolicySpec,
  QUEUE_TYPES,
  type VhostSpec,
} from "../../model/topology.ts";
import { declareObject } from "../../service/definitions/change-objects.ts";
import { deleteVhostWithPermissions } from "../../service/definitions/change-permissions.ts";
import { exportDefinitions } from "../../service/definitions/export-definitions.ts";
import { importDefinitions } from "../../service/definitions/import-definitions.ts";
import { listObjects } from "../../service/definitions/list-objects.ts";
import type { IgnoredSettings } from "../../service/ignored-settings.ts";
import { amqpOf } from "../../state/local-amqp.ts";
import { type Answer, badRequest, declared, NO_CONTENT, notFound, ok } from "./http-problem.ts";
import { listed, listedByName, withColumns } from "./list-query.ts";
import { QueueSums, visitQueues } from "./queue-sums.ts";
import { type ApiRequest, entryOf, laneOf, oneOf, type Routes } from "./route.ts";

const REPORTED_MAX = 10;

export const topologyRoutes: Routes = {
  "GET vhosts": async (request) => await listedByName(await vhostsJson(request), request),
  "GET vhosts/:vhost": async (request) => withColumns((await vhostsJson(request))[0] as object, request.query),
  async "PUT vhosts/:name"({ routing, at: { name }, body, call }) {
    const existed = routing.amqp.topology.hasVhost(name);
    const entry = entryOf("vhosts", { ...body, name });
    // A field that the request lacks stays.
    const texts = Object.entries(textsOf(entry)).filter(([field]) => field in body);
    const spec = { name, defaultQueueType: defaultQueueTypeOf(entry), ...Object.fromEntries(texts) };
    await declareObject(routing, { kind: "vhost", spec }, call);
    warnOfIgnoredFields(routing.amqp.ignored, spec, body);
    return declared(existed);
  },
  "DELETE vhosts/:vhost": (request) => deleteVhostWithPermissions(request, request.at.vhost).then(() => NO_CONTENT),

  "GET exchanges/:vhost?": async (request) =>
    await listSorted(await visible(request, "exchange"), (each) => exchangeStatus(each, request), request),
  "GET exchanges/:vhost/:name": async (request) =>
    withColumns(exchangeStatus(await existingExchange(request, "describe"), request), request.query),
  async "PUT exchanges/:vhost/:name"({ routing, at, body, call }) {
    const {
      type,
      durable,
      auto_delete: autoDelete,
      internal,
      arguments: table,
    } = entryOf("exchanges", { ...body, ...at });
    const existed = routing.amqp.topology.exchange(at) !== undefined;
    const spec = { ...at, type: exchangeTypeOf(type), durable, autoDelete, internal, arguments: tableOfJson(table) };
    await declareObject(routing, { kind: "exchange", spec }, call);
    return declared(existed);
  },
  async "DELETE exchanges/:vhost/:name"(request) {
    const { vhost, name } = await existingExchange(request, "delete");
    await request.routing.amqp.topology.deleteExchange(
      { vhost, name },
      { ifUnused: request.query.get("if-unused") === "true" },
      request,
    );
    return NO_CONTENT;
  },

  "GET bindings/:vhost?": (request) => listBindings(request, () => true),
  async "GET queues/:vhost/:name/bindings"(request) {
    const { routing, at } = request;
    await routing.amqp.topology.useQueue(at, "describe", request);
    return listBindings(
      request,
      ({ destination, destinationType }) => destinationType === "queue" && destination === at.name,
    );
  },
  async "GET exchanges/:vhost/:name/bindings/source"(request) {
    const { name } = await existingExchange(request, "describe");
    return listBindings(request, ({ source }) => source === name);
  },
  async "GET exchanges/:vhost/:name/bindings/destination"(request) {
    const { name } = await existingExchange(request, "describe");
    return listBindings(
      request,
      ({ destination, destinationType }) => destinationType === "exchange" && destination === name,
    );
  },
  "GET bindings/:vhost/e/:source/:type/:destination": (request) => listBindings(request, isBetween(request)),
  async "POST bindings/:vhost/e/:source/:type/:destination"(request) {
    const ends = endsOf(request);
    const { routing_key: routingKey, arguments: table } = entryOf("bindings", { ...request.body, ...ends });
    const spec = { ...ends, routingKey, arguments: tableOfJson(table) };
    await declareObject(request.routing, { kind: "binding", spec }, request.call);
    // Terraform identifies the binding by the last segment.
    const location = [spec.destination, propertiesKey(spec)].map(encodeURIComponent).join("/");
    return { ...declared(false), headers: { location } };
  },
  "GET bindings/:vhost/e/:source/:type/:destination/:key": async (request) =>
    withColumns(keyedJson(await existingBinding(request)), request.query),
  "DELETE bindings/:vhost/e/:source/:type/:destination/:key": async (request) =>
    await request.routing.amqp.topology.unbind(await existingBinding(request), request).then(() => NO_CONTENT),

  "GET policies/:vhost?": async (request) =>
    await listSorted(await visible(request, "policy"), policyJson, request, comparePolicies),
  "GET policies/:vhost/:name": (request) => withColumns(policyJson(existingPolicy(request)), request.query),
  async "PUT policies/:vhost/:name"(request) {
    const { routing, at, body, call } = request;
    const { pattern, "apply-to": applyTo, priority, definition } = entryOf("policies", { ...body, ...at });
    const existed = policyAt(request) !== undefined;
    await declareObject(
      routing,
      { kind: "policy", spec: { ...at, pattern, applyTo: applyTo as PolicySpec["applyTo"], priority, definition } },
      call,
    );
    return declared(existed);
  },
  async "DELETE policies/:vhost/:name"(request) {
    existingPolicy(request);
    await request.routing.amqp.topology.deletePolicy(request.at, request);
    return NO_CONTENT;
  },

  "GET operator-policies/:vhost?": () => ok([]),
  "PUT operator-policies/:vhost/:name"() {
    throw badRequest("Quire has no operator policies; add their keys to the ordinary policies of these queues");
  },

  "GET definitions/:vhost?": async ({ routing, vhost, call }) => ok(await exportDefinitions(routing, vhost, call)),
  /**
   * RabbitMQ answers without a body. Here it lists what was left out or narrowed, and an object that is refused fails
   * the request, although the others are created.
   */
  async "POST definitions/:vhost?"({ routing, vhost, body, call }) {
    const entries = await importDefinitions(routing, body, { vhost, dryRun: false }, call);
    const left = entries.filter(({ outcome }) => outcome !== "created" && outcome !== "exists");
    const refused = left.filter(({ outcome }) => outcome === "failed" || outcome === "conflict");
    const narrowed = entries.filter(({ outcome, reason }) => (outcome === "created" || outcome === "exists") && reason);
    const report = { not_imported: left, imported_in_part: narrowed };
    if (refused.length === 0) return left.length + narrowed.length === 0 ? NO_CONTENT : ok(report);
    const reasons = refused.slice(0, REPORTED_MAX).map(({ kind, name, reason }) => `${kind} ${name}: ${reason}`);
    return {
      status: 400,
      json: {
        error: "bad_request",
        reason: `${refused.length} of the objects were refused; ${reasons.join("; ")}`,
        ...report,
      },
    };
  },
};

const visible = <Kind extends AmqpKind>({ routing, vhost, call }: ApiRequest, kind: Kind) =>
  listObjects(routing, kind, vhost, call);

function warnOfIgnoredFields(
  ignored: IgnoredSettings,
  { name: vhost, defaultQueueType }: VhostSpec,
  body: ApiRequest["body"],
): void {
  const isSet = (field: string): boolean => String(body[field]) === "true";
  if (isSet("tracing")) ignored.warn("the field tracing", "read a queue's topic with quire consume", { vhost });
  if (isSet("protected_from_deletion"))
    ignored.warn("the field protected_from_deletion", "deny delete on the virtual host with quire rule", { vhost });
  // RabbitMQ writes the text `undefined` for a virtual host without a default.
  const namesType = Boolean(body["default_queue_type"]) && body["default_queue_type"] !== "undefined";
  if (namesType && defaultQueueType === undefined)
    ignored.warn("an unknown default_queue_type", `use one of ${QUEUE_TYPES.join(", ")}`, { vhost });
}

const exchangeStatus = (exchange: ExchangeSpec, { routing }: ApiRequest) =>
  Object.assign(exchangeJson(exchange), { policy: amqpOf(routing.view).policyFor("exchange", exchange)?.name });

async function vhostsJson(request: ApiRequest) {
  const defaults = { description: "", tags: [], default_queue_type: "classic" };
  const vhosts = await visible(request, "vhost");
  vhosts.sort((a, b) => (a.name < b.name ? -1 : 1));
  const hasStats = request.query.get("disable_stats") !== "true";
  const sums = new Map(hasStats ? vhosts.map(({ name }) => [name, new QueueSums()]) : []);
  if (hasStats) await visitQueues(request, (queue) => sums.get(queue.vhost)?.add(queue));
  return vhosts.map((spec) => {
    const own = sums.get(spec.name);
    const metadata = { ...defaults, ...vhostJson(spec).metadata };
    return {
      name: spec.name,
      ...metadata,
      metadata,
      tracing: false,
      ...(own?.lacksMessages === false && own.messages),
      message_stats: own?.messageStats,
    };
  });
}

async function listSorted<Item extends AmqpName>(
  items: readonly Item[],
  jsonOf: (item: Item) => { readonly name: string },
  request: ApiRequest,
  compare: (a: Item, b: Item) => number = compareNames,
): Promise<Answer> {
  const lane = laneOf(request);
  return await listedByName(await mapInTurns(lane, await sortInTurns(lane, items, compare), jsonOf), request);
}

const comparePolicies = (a: PolicySpec, b: PolicySpec): number => a.priority - b.priority || compareNames(a, b);

export const exchangeAt = ({ vhost, name }: AmqpName): AmqpName => ({
  vhost,
  name: name === DEFAULT_EXCHANGE_NAME ? "" : name,
});

async function existingExchange(
  { routing, at: given, call }: ApiRequest,
  operation: "describe" | "delete",
): Promise<ExchangeInfo> {
  const at = exchangeAt(given);
  await call.require([onExchange(operation, at)]);
  const exchange = routing.amqp.topology.exchange(at);
  if (exchange === undefined) throw exchangeNotFound(at);
  return exchange;
}

const policyAt = ({ routing, at }: ApiRequest): PolicySpec | undefined =>
  routing.amqp.topology.policies(at.vhost).find(({ name }) => name === at.name);

function existingPolicy(request: ApiRequest): PolicySpec {
  const policy = policyAt(request);
  if (policy === undefined) throw notFound(`no ${describeObject("policy", request.at)}`);
  return policy;
}

function endsOf({
  at: { vhost },
  parameters: { source = "", type, destination = "" },
}: ApiRequest): Omit<BindingSpec, "routingKey" | "arguments"> {
  const destinationType =
    oneOf("the type of the destination in the path", type, ["q", "e"]) === "q" ? "queue" : "exchange";
  const exchange = (name: string): string => exchangeAt({ vhost, name }).name;
  return {
    vhost,
    source: exchange(source),
    destinationType,
    destination: type === "e" ? exchange(destination) : destination,
  };
}

function isBetween(request: ApiRequest): (binding: BindingSpec) => boolean {
  const ends = endsOf(request);
  return ({ source, destination, destinationType }) =>
    source === ends.source && destination === ends.destination && destinationType === ends.destinationType;
}

/** Includes the implicit binding of each queue to the default exchange. */
async function visibleBindings(
  request: ApiRequest,
  matches: (binding: BindingSpec) => boolean,
): Promise<BindingSpec[]> {
  const lane = laneOf(request);
  const implicit = await mapInTurns(
    lane,
    await visible(request, "queue"),
    ({ spec }): BindingSpec => ({
      vhost: spec.vhost,
      source: "",
      destinationType: "queue",
      destination: spec.name,
      routingKey: spec.name,
      arguments: [],
    }),
  );
  return await filterInTurns(lane, implicit.concat(await visible(request, "binding")), matches);
}

const BINDING_ORDER = ["vhost", "source", "destination", "routingKey", "destinationType"] as const;

function compareBindings(a: BindingSpec, b: BindingSpec): number {
  const field = BINDING_ORDER.find((each) => a[each] !== b[each]);
  if (field === undefined) return Math.sign(a.arguments.length) - Math.sign(b.arguments.length);
  return a[field] < b[field] ? -1 : 1;
}

async function listBindings(request: ApiRequest, matches: (binding: BindingSpec) => boolean): Promise<Answer> {
  const lane = laneOf(request);
  const bindings = await visibleBindings(request, matches);
  const sorted = await sortInTurns(lane, bindings, compareBindings);
  return await listed(await mapInTurns(lane, sorted, keyedJson), request);
}

/**
 * Scripts write the routing key itself in place of `properties_key`, which RabbitMQ accepts unless it has `%`, `+` or
 * `~`.
 */
async function existingBinding(request: ApiRequest): Promise<BindingSpec> {
  const { key } = request.parameters;
  const between = await visibleBindings(request, isBetween(request));
  const binding =
    between.find((each) => propertiesKey(each) === key) ??
    between.find((each) => each.arguments.length === 0 && each.routingKey === key) ??
    // RabbitMQ writes a space as a plus.
    between.find((each) => propertiesKey(each) === key?.replaceAll("+", "%20"));
  if (binding === undefined) throw notFound("no such binding; list the bindings, and use the properties_key of one");
  return binding;
}

const keyedJson = (binding: BindingSpec) => ({ ...bindingJson(binding), properties_key: propertiesKey(binding) });

/** Identifies a binding among those with the same ends. */
function propertiesKey(binding: BindingSpec): string {
  const escaped = bytesOf(binding.routingKey)
    .toString("latin1")
    .replace(/[^\w.-]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, "0")}`);
  if (binding.arguments.length === 0) return escaped || "~";
  return `${escaped}~${createHash("sha256").update(bindingKey(binding)).digest("base64url").slice(0, 16)}`;
}
