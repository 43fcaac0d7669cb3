import { QuireError } from "../../../base/errors.ts";
import { limits } from "../../../base/limits.ts";
import { shown } from "../../../base/shown.ts";
import { type CallLimits, type Calls, LIMIT_NAMES } from "../../../client/connection/calls.ts";
import type { ClientOptions } from "../../../client/options/connect-options.ts";
import { checkNames, checkNumber } from "../../../client/options/option-checks.ts";
import { plaintextError } from "../../../client/options/security-options.ts";
import { withoutMarks } from "../../../client/shared/without-marks.ts";
import type { ImportMqttUsersRequest, ImportMqttUsersResponse } from "../../../wire/generated/messages.ts";
import type { Init } from "../../../wire/messages/messages.ts";
import type { UnaryMethod } from "../../../wire/method.ts";
import type {
  MqttClient,
  MqttClientDetail,
  MqttMessage,
  MqttSharedGroup,
  MqttSharedGroupDetail,
  MqttSummary,
} from "../model/descriptions.ts";
import type { ChangedMappings, MappingTable } from "../model/mapping.ts";
import { mqttService } from "../model/mqtt-rpcs.ts";
import { nameProblem } from "../model/names.ts";
import {
  checkText,
  listRequest,
  type MqttClientsOptions,
  type MqttGroupsOptions,
  type MqttPage,
  type MqttRetainedOptions,
  type MqttRetainedPage,
} from "./mqtt-lists.ts";
import {
  checkMapping,
  type MqttMappingRequest,
  type MqttPlace,
  placeOf,
  tableFrom,
  toSent,
  withMapping,
  withoutMapping,
} from "./mqtt-mappings.ts";

export interface MqttMapOptions extends CallLimits, Pick<MqttMappingRequest, "partitions" | "levels"> {
  /** 1 is the first. Default: the filter's present position, or else the last one at which it can match. */
  readonly position?: number | undefined;
}

export interface MqttMappingsRequest {
  /** The version that `mappings` has returned. */
  readonly version: number;
  readonly mappings: readonly MqttMappingRequest[];
  /** The number of partitions of the topic `mqtt` to use. Default: as before. */
  readonly defaultPartitions?: number | undefined;
}

/** How often `map` and `unmap` try while others change the mappings too. */
const EDIT_ATTEMPTS = 20;

/** Administers MQTT. `Quire.mqtt` returns this object. */
export class MqttAdmin {
  readonly #calls: Calls;
  readonly #options: ClientOptions;

  /** @internal */
  constructor(calls: Calls, options: ClientOptions) {
    this.#calls = calls;
    this.#options = options;
  }

  /** Returns the totals of the cluster. Those of large fleets can be a few seconds old. */
  async summary(callLimits: CallLimits = {}): Promise<MqttSummary> {
    return withoutMarks(await this.#calls.call(mqttService.GetMqttSummary, {}, callLimits));
  }

  /** Returns a page of the sessions, online and offline. */
  async clients(options: MqttClientsOptions = {}): Promise<MqttPage<MqttClient>> {
    const request = listRequest("clients", options, ["contains", "order", "user", "state", "nodeId"]);
    const { clients, nextPageToken, ...rest } = await this.#calls.call(mqttService.ListMqttClients, request, options);
    return { items: clients.map(withoutMarks), next: nextPageToken || undefined, ...rest };
  }

  /** Returns a session with its subscriptions and will. @throws QuireError SESSION_NOT_FOUND */
  async client(clientId: string, callLimits: CallLimits = {}): Promise<MqttClientDetail> {
    const { client, filters, will, ...rest } = await this.#calls.call(
      mqttService.GetMqttClient,
      { clientId: checkText("clientId", clientId) },
      callLimits,
    );
    return withoutMarks({
      ...(client as MqttClient),
      filters: filters.map(withoutMarks),
      ...(will && { will: withoutMarks(will) }),
      ...rest,
    });
  }

  /**
   * Closes the session's connection, sends its will, and discards its subscriptions and backlog. If an answer is lost,
   * the repeated request may also delete a session that the client has begun meanwhile.
   *
   * @throws QuireError SESSION_NOT_FOUND
   */
  async deleteSession(clientId: string, callLimits: CallLimits = {}): Promise<void> {
    let mayBeDeleted = false;
    try {
      await this.#change(
        mqttService.DeleteMqttSession,
        { clientId: checkText("clientId", clientId) },
        callLimits,
        () => (mayBeDeleted = true),
      );
    } catch (error) {
      if (!(mayBeDeleted && error instanceof QuireError && error.reason === "SESSION_NOT_FOUND")) throw error;
    }
  }

  /** Returns a page of the groups of shared subscriptions. */
  async sharedGroups(options: MqttGroupsOptions = {}): Promise<MqttPage<MqttSharedGroup>> {
    const request = listRequest("sharedGroups", options, ["contains", "order"]);
    const { groups, nextPageToken, ...rest } = await this.#calls.call(
      mqttService.ListMqttSharedGroups,
      request,
      options,
    );
    return { items: groups, next: nextPageToken || undefined, ...rest };
  }

  /** Returns the group of `$share/GROUP/FILTER` with its members. @throws QuireError GROUP_NOT_FOUND */
  async sharedGroup(filter: string, callLimits: CallLimits = {}): Promise<MqttSharedGroupDetail> {
    const { group, clients } = await this.#calls.call(
      mqttService.GetMqttSharedGroup,
      { filter: checkText("filter", filter) },
      callLimits,
    );
    return { ...(group as MqttSharedGroup), clients: clients.map(withoutMarks) };
  }

  /**
   * Returns a page of retained messages, by partition and then by name.
   *
   * @throws QuireError INVALID_NAME; CONFLICT if the mappings change between pages
   */
  async retained(options: MqttRetainedOptions = {}): Promise<MqttRetainedPage> {
    const request = listRequest("retained", options, ["filter", "payloadBytesMax"]);
    const { messages, nextPageToken } = await this.#calls.call(mqttService.ListMqttRetained, request, options);
    return { items: messages.map(withoutMarks), next: nextPageToken || undefined };
  }

  /** Returns the retained message of an MQTT topic, or undefined. @throws QuireError INVALID_NAME */
  async retainedMessage(
    name: string,
    options: CallLimits & Pick<MqttRetainedOptions, "payloadBytesMax"> = {},
  ): Promise<MqttMessage | undefined> {
    const problem = nameProblem(checkText("name", name));
    if (problem !== undefined)
      throw new QuireError(
        "INVALID_NAME",
        `the MQTT topic ${shown(name)} ${problem}; give one MQTT topic, without wildcards`,
      );
    for (let after: string | undefined; ;) {
      const { items, next } = await this.retained({ ...options, filter: name, after });
      if (items.length > 0 || next === undefined) return items[0];
      if (next === after)
        throw new QuireError("NOT_READY", "retained messages are moving after a change of the mappings; try again");
      after = next;
    }
  }

  /**
   * Deletes the retained messages that match, without telling subscribers. Returns their number, which a failover can
   * make too low.
   */
  async deleteRetained(filter: string, callLimits: CallLimits = {}): Promise<number> {
    return (await this.#change(mqttService.DeleteMqttRetained, { filter: checkText("filter", filter) }, callLimits))
      .deleted;
  }

  /**
   * Returns the mappings from filters to topics. The first match wins, and other MQTT topics go to the Quire topic
   * `mqtt`.
   */
  async mappings(callLimits: CallLimits = {}): Promise<MappingTable> {
    return tableFrom(await this.#calls.call(mqttService.ListMqttMappings, {}, callLimits));
  }

  /** Returns the partition that gets the new messages of a name. */
  async locate(name: string, callLimits: CallLimits = {}): Promise<MqttPlace> {
    return placeOf(await this.mappings(callLimits), name);
  }

  /**
   * Adds a mapping, or replaces that of the filter. Earlier records stay in their topic.
   *
   * @throws QuireError TOPIC_NOT_FOUND, INVALID_FIELD
   */
  async map(filter: string, topic: string, options: MqttMapOptions = {}): Promise<ChangedMappings> {
    checkNames("map", options, ["position", "partitions", "levels", ...LIMIT_NAMES]);
    const mapping = checkMapping({ filter, topic, partitions: options.partitions, levels: options.levels });
    return await this.#edit((mappings) => withMapping(mappings, mapping, options.position), options);
  }

  /** Removes the mapping of exactly this filter. Its topic stays. @throws QuireError INVALID_FIELD if there is none */
  unmap(filter: string, callLimits: CallLimits = {}): Promise<ChangedMappings> {
    // An earlier attempt may have succeeded without an answer.
    return this.#edit(
      (mappings, attempt) => withoutMapping(mappings, filter, { mustExist: attempt === 1 }),
      callLimits,
    );
  }

  /**
   * Replaces all mappings.
   *
   * @throws QuireError PRECONDITION_FAILED if they have changed since `version`; TOPIC_NOT_FOUND, INVALID_FIELD
   */
  async setMappings(table: MqttMappingsRequest, callLimits: CallLimits = {}): Promise<ChangedMappings> {
    // The result of a change is a valid argument.
    checkNames("setMappings", table, ["version", "mappings", "defaultPartitions", "isMovingRetained"]);
    const request = {
      expectedVersion: checkNumber("version", table.version, { min: 0, max: 0x7fff_ffff }),
      mappings: table.mappings.map(checkMapping).map(toSent),
      defaultPartitions: checkNumber("defaultPartitions", table.defaultPartitions ?? 0, {
        min: 0,
        max: limits.partitionsPerTopic,
      }),
    };
    const answer = await this.#change(mqttService.SetMqttMappings, request, callLimits);
    return { ...tableFrom(answer), isMovingRetained: answer.isMovingRetained };
  }

  /** One request of `quire mqtt import`. @internal */
  async importUsers(request: Init<ImportMqttUsersRequest>): Promise<ImportMqttUsersResponse> {
    if (!this.#options.maySendSecrets && request.users?.some(({ passwordHash }) => passwordHash))
      throw plaintextError("the hashes of passwords");
    return await this.#calls.call(mqttService.ImportMqttUsers, request, {
      timeoutMs: this.#options.adminTimeoutMs,
    });
  }

  /** Whether an import has made the cluster drop denied messages. @internal */
  async dropsDenied(): Promise<boolean> {
    return (await this.#calls.call(mqttService.ListMqttMappings, {}, {})).dropsDenied;
  }

  /** Makes the cluster drop denied messages, as every import does. @internal */
  async dropDenied(): Promise<void> {
    await this.importUsers({ users: [] });
  }

  async #edit(
    edit: (mappings: MappingTable["mappings"], attempt: number) => MappingTable["mappings"],
    callLimits: CallLimits,
  ): Promise<ChangedMappings> {
    for (let attempt = 1; ; attempt++) {
      const { version, mappings } = await this.mappings(callLimits);
      try {
        return await this.setMappings({ version, mappings: edit(mappings, attempt) }, callLimits);
      } catch (error) {
        if (attempt === EDIT_ATTEMPTS || !(error instanceof QuireError && error.reason === "PRECONDITION_FAILED"))
          throw error;
      }
    }
  }

  /** The request must be idempotent. */
  #change<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Init<Request>,
    given: CallLimits,
    onRepeated = () => {},
  ): Promise<Response> {
    const { timeoutMs = this.#options.adminTimeoutMs, signal } = given;
    return this.#calls.call(method, request, { timeoutMs, ...(signal && { signal }) }, onRepeated);
  }
}
