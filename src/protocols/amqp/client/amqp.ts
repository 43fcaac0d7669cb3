import { authorshipIn, type WithAuthorship } from "../../../base/access/authors.ts";
import { QuireError } from "../../../base/errors.ts";
import type { ImportEntry, ImportOutcome } from "../../../base/import-entry.ts";
import { limits } from "../../../base/limits.ts";
import { finish } from "../../../base/scheduler/sliced.ts";
import type { StatisticsPage } from "../../../client/admin/statistics-page.ts";
import { type CallLimits, type Calls, LIMIT_NAMES } from "../../../client/connection/calls.ts";
import type { ClientOptions } from "../../../client/options/connect-options.ts";
import { checkNames, checkNumber } from "../../../client/options/option-checks.ts";
import { plaintextError } from "../../../client/options/security-options.ts";
import type { Init } from "../../../wire/messages/messages.ts";
import type { UnaryMethod } from "../../../wire/method.ts";
import { amqpLimits } from "../model/amqp-limits.ts";
import { amqpService } from "../model/amqp-rpcs.ts";
import { countOf, readDefinitions } from "../model/definitions-file.ts";
import { definitionsJson, lastingObjects, type ObjectLists } from "../model/definitions-json.ts";
import type { AmqpKind, AmqpObject } from "../model/descriptions.ts";
import type { AmqpGetMode } from "../model/get-modes.ts";
import { type ListedObjects, objectFrom, objectMessage } from "../model/object-messages.ts";
import { tableOfJson } from "../model/table-json.ts";
import type { FormerTtl } from "../model/topology.ts";
import type {
  AmqpDeclarations,
  AmqpDetails,
  AmqpGotMessage,
  AmqpMoved,
  AmqpNames,
  AmqpNewMessage,
  AmqpObjects,
  AmqpQueueStorage,
} from "./amqp-description.ts";
import { detailsOf, gotMessageOf, nameOf, newMessageOf, withJson } from "./conversions.ts";
import { definitionsParts } from "./definitions-parts.ts";

export interface ListAmqpOptions extends CallLimits {
  /** Default: all virtual hosts. */
  readonly vhost?: string | undefined;
  /** Only objects with this text in their name, in any case. */
  readonly contains?: string | undefined;
  /** Only the bindings of this exchange. */
  readonly source?: string | undefined;
}

export interface AmqpPageOptions extends ListAmqpOptions {
  /** `ready` puts the fullest queues first. Default: `name`. */
  readonly order?: "name" | "ready" | undefined;
  /** At most 1,000. Default: 100. */
  readonly pageSize?: number | undefined;
  /** `next` of the previous page. */
  readonly after?: string | undefined;
}

export interface ImportDefinitionsOptions extends CallLimits {
  /**
   * The virtual host for the definitions of a single one. Of other definitions, only this virtual host and its users
   * are imported.
   */
  readonly vhost?: string | undefined;
  /** Whether to report the outcomes without changing anything. */
  readonly dryRun?: boolean | undefined;
  /** Whether to set only the passwords that a restore has left out. It creates nothing, and changes no rule. */
  readonly passwordsOnly?: boolean | undefined;
  readonly onProgress?: (done: number, total: number) => void;
}

interface ListDetails {
  readonly withoutStatus?: boolean;
  readonly withAuthors?: boolean;
}

/** @internal */
type StoredObjects = {
  readonly [Kind in AmqpKind]: readonly (ObjectLists<ListedObjects["queue"]>[Kind][number] & WithAuthorship)[];
};

const LIST_NAMES = ["vhost", "contains", "source", ...LIMIT_NAMES];
const PAGE_SIZE = { value: 100, min: 1, max: limits.pageSize };
const MESSAGES = { value: amqpLimits.managementGetMessages, min: 1, max: amqpLimits.managementGetMessages };
const NOT_FOUND = ["VHOST_NOT_FOUND", "EXCHANGE_NOT_FOUND", "QUEUE_NOT_FOUND", "POLICY_NOT_FOUND", "BINDING_NOT_FOUND"];

/** The fields that a declaration may have, with their defaults. */
const FIELDS: { readonly [Kind in AmqpKind]: Record<keyof AmqpDeclarations[Kind], unknown> } = {
  vhost: {
    name: "",
    defaultQueueType: undefined,
    description: undefined,
    tags: undefined,
    maxConnections: undefined,
    maxQueues: undefined,
  },
  policy: { vhost: "/", name: "", pattern: "", applyTo: "all", priority: 0, definition: {} },
  exchange: { vhost: "/", name: "", type: "direct", durable: true, autoDelete: false, internal: false, arguments: {} },
  queue: { vhost: "/", name: "", durable: true, autoDelete: false, arguments: {}, attach: undefined },
  binding: { vhost: "/", source: "", destination: "", destinationType: "queue", routingKey: "", arguments: {} },
};

/**
 * Administers the virtual hosts, policies, exchanges, queues and bindings of AMQP. `Quire.amqp` returns this object.
 */
export class AmqpAdmin {
  readonly #calls: Calls;
  readonly #options: ClientOptions;

  /** @internal */
  constructor(calls: Calls, options: ClientOptions) {
    this.#calls = calls;
    this.#options = options;
  }

  /**
   * Returns the objects that the user may describe, sorted by virtual host and name.
   *
   * @throws QuireError VHOST_NOT_FOUND
   */
  async list<Kind extends AmqpKind>(kind: Kind, options: ListAmqpOptions = {}): Promise<AmqpObjects[Kind][]> {
    checkNames("list", options, LIST_NAMES);
    return (await this.#all(kind, options)).map(withJson<Kind>);
  }

  /** Like `list`, for one page. */
  async page<Kind extends AmqpKind>(
    kind: Kind,
    options: AmqpPageOptions = {},
  ): Promise<StatisticsPage<AmqpObjects[Kind]>> {
    checkNames("page", options, ["order", "pageSize", "after", ...LIST_NAMES]);
    const page = await this.#page(kind, {
      ...options,
      pageSize: checkNumber("pageSize", options.pageSize ?? PAGE_SIZE.value, PAGE_SIZE),
    });
    return { ...page, items: page.items.map(withJson<Kind>) };
  }

  /** Describes one queue or exchange. @throws QuireError QUEUE_NOT_FOUND, EXCHANGE_NOT_FOUND */
  async describe<Kind extends "queue" | "exchange">(
    kind: Kind,
    at: AmqpNames["queue"],
    callLimits: CallLimits = {},
  ): Promise<AmqpDetails<Kind>> {
    const request = { kind, ...nameOf("describe", at) };
    return detailsOf(kind, await this.#calls.call(amqpService.DescribeAmqpObject, request, callLimits));
  }

  /**
   * Creates an object unless an equal one exists, or replaces a policy.
   *
   * @throws QuireError PRECONDITION_FAILED, and VHOST_NOT_FOUND and the like
   */
  async declare<Kind extends AmqpKind>(
    kind: Kind,
    declaration: AmqpDeclarations[Kind],
    callLimits: CallLimits = {},
  ): Promise<void> {
    await this.declareExactly(
      objectOf(kind, declaration),
      "attach" in declaration ? declaration.attach : undefined,
      callLimits,
    );
  }

  /**
   * Deletes an object with all that belongs to it, and returns the number of ready messages that a queue had.
   *
   * @throws QuireError PRECONDITION_FAILED for `ifUnused` and `ifEmpty`; QUEUE_NOT_FOUND and the like
   */
  async delete<Kind extends AmqpKind>(
    kind: Kind,
    name: AmqpNames[Kind],
    options: CallLimits & { readonly ifUnused?: boolean; readonly ifEmpty?: boolean } = {},
  ): Promise<number> {
    checkNames("delete", options, ["ifUnused", "ifEmpty", ...LIMIT_NAMES]);
    const request = {
      object: objectMessage(objectOf(kind, name)),
      ifUnused: options.ifUnused,
      ifEmpty: options.ifEmpty,
    };
    let mayBeDeleted = false;
    try {
      const answer = await this.#change(amqpService.DeleteAmqpObject, request, options, () => {
        mayBeDeleted = true;
      });
      return answer.messages;
    } catch (error) {
      if (mayBeDeleted && error instanceof QuireError && NOT_FOUND.includes(error.reason)) return 0;
      throw error;
    }
  }

  /** Removes the ready messages of a queue, and returns their number. @throws QuireError QUEUE_NOT_FOUND */
  async purge(queue: AmqpNames["queue"], callLimits: CallLimits = {}): Promise<number> {
    return (await this.#change(amqpService.PurgeAmqpQueue, nameOf("purge", queue), callLimits)).messages;
  }

  /**
   * Publishes one message, and returns whether it has reached a queue.
   *
   * @throws QuireError EXCHANGE_NOT_FOUND, PRECONDITION_FAILED, WRITE_OUTCOME_UNKNOWN
   */
  async publish(message: AmqpNewMessage, callLimits: CallLimits = {}): Promise<boolean> {
    return (await this.#change(amqpService.PublishAmqpMessage, newMessageOf(message), callLimits, refuseRetry)).routed;
  }

  /**
   * Returns the first ready messages of a queue, for debugging: `count` of them (default 1, at most 1,000), or about
   * 1 MB. The default mode `peek` leaves them unchanged; the others settle them like an AMQP client.
   *
   * @throws QuireError QUEUE_NOT_FOUND, WRITE_OUTCOME_UNKNOWN
   */
  async get(
    queue: AmqpNames["queue"],
    options: CallLimits & { readonly count?: number | undefined; readonly mode?: AmqpGetMode | undefined } = {},
  ): Promise<AmqpGotMessage[]> {
    checkNames("get", options, ["count", "mode", ...LIMIT_NAMES]);
    const { count = 1, mode = "peek" } = options;
    const request = { ...nameOf("get", queue), count: checkNumber("count", count, MESSAGES), mode };
    const onUnknown = mode === "peek" ? undefined : refuseRetry;
    return (await this.#change(amqpService.GetAmqpMessages, request, options, onUnknown)).messages.map(gotMessageOf);
  }

  /**
   * Moves the first ready messages of a queue to the queue `to`: `count` of them (default and at most 1,000), or as
   * many as a second allows. Repeat the call for more. A failure may duplicate messages, but loses none.
   *
   * @throws QuireError QUEUE_NOT_FOUND, WRITE_OUTCOME_UNKNOWN
   */
  async move(
    queue: AmqpNames["queue"],
    options: CallLimits & { readonly to: string; readonly count?: number | undefined },
  ): Promise<AmqpMoved> {
    checkNames("move", options, ["to", "count", ...LIMIT_NAMES]);
    const count = checkNumber("count", options.count ?? MESSAGES.value, MESSAGES);
    const request = { ...nameOf("move", queue), destination: options.to, count };
    const answer = await this.#change(amqpService.MoveAmqpMessages, request, options, refuseRetry);
    return { moved: answer.moved, isDrained: answer.isDrained, refusal: answer.refusal || undefined };
  }

  /**
   * Creates the missing objects from RabbitMQ's definitions, and returns the outcome for each object. It changes no
   * existing object, so it can be repeated.
   *
   * @param definitions the parsed JSON of `rabbitmqctl export_definitions`
   * @throws QuireError INVALID_FIELD and ENCRYPTION_REQUIRED before any change
   */
  async importDefinitions(definitions: unknown, options: ImportDefinitionsOptions = {}): Promise<ImportEntry[]> {
    checkNames("importDefinitions", options, ["vhost", "dryRun", "passwordsOnly", "onProgress", ...LIMIT_NAMES]);
    const { dryRun, passwordsOnly } = options;
    const whole = readDefinitions(definitions, options.vhost);
    const file = passwordsOnly ? readDefinitions({ users: whole.users }) : whole;
    if (!this.#options.maySendSecrets && file.users.some((user) => user.password !== "" || user.password_hash !== ""))
      throw plaintextError("a password hash");
    const entries = new Map<string, ImportEntry>();
    let done = 0;
    for (const part of definitionsParts(file)) {
      const answer = await this.#change(
        amqpService.ImportDefinitions,
        { json: part.json, dryRun, passwordsOnly },
        options,
      );
      for (const entry of answer.entries) {
        // Later parts repeat the objects that they refer to.
        const key = JSON.stringify([entry.kind, entry.vhost, entry.name]);
        // A tag applies to the virtual hosts of its user's permissions, which may come in later parts.
        const earlier = entries.get(key)?.outcome;
        const isRevised =
          entry.kind === "tag" && earlier !== "failed" && (earlier === "skipped" || entry.outcome !== "exists");
        if (earlier === undefined || (isRevised && entry.outcome !== "skipped"))
          entries.set(key, { ...entry, outcome: entry.outcome as ImportOutcome });
      }
      done += part.entries;
      options.onProgress?.(done, countOf(file));
    }
    return [...entries.values()];
  }

  /**
   * Returns the stored objects in the format of RabbitMQ's definitions, without users.
   *
   * @throws QuireError VHOST_NOT_FOUND
   */
  async exportDefinitions(
    options: CallLimits & { readonly vhost?: string | undefined } = {},
  ): Promise<Record<string, unknown>> {
    checkNames("exportDefinitions", options, ["vhost", ...LIMIT_NAMES]);
    return finish(definitionsJson(await this.storedObjects(options), options.vhost));
  }

  /** Returns the objects that outlast their clients, with the exact types of their arguments. @internal */
  async storedObjects(options: ListAmqpOptions & Pick<ListDetails, "withAuthors">): Promise<StoredObjects> {
    // An object is listed before those that it refers to, so that they are not missing after a concurrent declaration.
    const binding = await this.#all("binding", options);
    const queue = await this.#all("queue", { ...options, withoutStatus: true });
    const [exchange, policy] = await Promise.all([this.#all("exchange", options), this.#all("policy", options)]);
    return finish(lastingObjects({ binding, queue, exchange, policy, vhost: await this.#all("vhost", options) }));
  }

  /** @internal */
  async declareExactly(
    object: AmqpObject,
    attach: (AmqpQueueStorage & { readonly ttls?: readonly FormerTtl[] }) | undefined,
    callLimits: CallLimits,
    restored: WithAuthorship = {},
  ): Promise<void> {
    await this.#change(
      amqpService.DeclareAmqpObject,
      { object: objectMessage(object), ...(attach && { attach }), ...restored },
      callLimits,
    );
  }

  async #all<Kind extends AmqpKind>(
    kind: Kind,
    options: ListAmqpOptions & ListDetails,
  ): Promise<ListedObjects[Kind][]> {
    const items: ListedObjects[Kind][] = [];
    let after: string | undefined;
    do {
      const page = await this.#page(kind, { ...options, pageSize: limits.pageSize, after });
      items.push(...page.items);
      after = page.next;
    } while (after !== undefined);
    return items;
  }

  async #page<Kind extends AmqpKind>(
    kind: Kind,
    options: AmqpPageOptions & ListDetails,
  ): Promise<StatisticsPage<ListedObjects[Kind]>> {
    const { vhost, contains, source, order, withoutStatus, withAuthors, pageSize, after: pageToken } = options;
    const request = {
      kind,
      vhost,
      contains,
      source,
      fullestFirst: order === "ready",
      withoutStatus,
      withAuthors,
      pageSize,
      pageToken,
    };
    const { objects, total, nextPageToken } = await this.#calls.call(amqpService.ListAmqpObjects, request, options);
    return {
      items: objects.map((message) => ({ ...objectFrom(kind, message), ...authorshipIn(message) })),
      total,
      next: nextPageToken || undefined,
    };
  }

  #change<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Init<Request>,
    given: CallLimits,
    onOutcomeUnknown = () => {},
  ): Promise<Response> {
    const { timeoutMs = this.#options.adminTimeoutMs, signal } = given;
    return this.#calls.call(method, request, { timeoutMs, ...(signal && { signal }) }, onOutcomeUnknown);
  }
}

function objectOf(kind: AmqpKind, given: object): AmqpObject {
  checkNames(`the ${kind}`, given, Object.keys(FIELDS[kind]));
  const fields: Record<string, unknown> = {
    ...FIELDS[kind],
    ...Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined)),
  };
  return {
    kind,
    spec: { ...fields, ...("arguments" in fields && { arguments: tableOfJson(fields["arguments"] as object) }) },
  } as AmqpObject;
}

/**
 * Keeps a failed call from being repeated. A repetition could publish a message twice, or remove further messages that
 * nobody has seen.
 */
function refuseRetry(): never {
  throw new QuireError(
    "WRITE_OUTCOME_UNKNOWN",
    "the request has failed, but may have been carried out; check the queues before you repeat it",
  );
}
