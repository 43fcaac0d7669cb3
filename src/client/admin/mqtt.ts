import { QuireError } from "../../base/errors.js";
import { limits } from "../../base/limits.js";
import type { ChangedMappings, MappingTable } from "../../base/mqtt/mapping.js";
import type { Init } from "../../wire/messages/messages.js";
import type { UnaryMethod } from "../../wire/method.js";
import { mqttService } from "../../wire/services.js";
import type { CallLimits, Calls } from "../connection/calls.js";
import type { ClientOptions } from "../options/connect-options.js";
import { checkNames, checkNumber } from "../options/option-checks.js";
import { checkMapping, type MqttMappingRequest, type MqttPlace, placeOf, tableFrom, withMapping, withoutMapping } from "./mqtt-mappings.js";

export interface MqttMapOptions extends CallLimits, Pick<MqttMappingRequest, "partitions"> {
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

const LIMIT_NAMES = ["timeoutMs", "signal"];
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

  /** Returns the mappings from filters to topics. The first match wins, and other names go to the topic `mqtt`. */
  async mappings(callLimits: CallLimits = {}): Promise<MappingTable> {
    return tableFrom(await this.#read(mqttService.ListMqttMappings, {}, callLimits));
  }

  /** Returns the partition that gets the new messages of a name. */
  async locate(name: string, callLimits: CallLimits = {}): Promise<MqttPlace> {
    return placeOf(await this.mappings(callLimits), name);
  }

  /** Adds a mapping, or replaces that of the filter. Earlier records stay in their topic. @throws QuireError TOPIC_NOT_FOUND, INVALID_FIELD */
  async map(filter: string, topic: string, options: MqttMapOptions = {}): Promise<ChangedMappings> {
    checkNames("map", options, ["position", "partitions", ...LIMIT_NAMES]);
    const mapping = checkMapping({ filter, topic, partitions: options.partitions });
    return await this.#edit((mappings) => withMapping(mappings, mapping, options.position), options);
  }

  /** Removes the mapping of exactly this filter. Its topic stays. @throws QuireError INVALID_FIELD if there is none */
  unmap(filter: string, callLimits: CallLimits = {}): Promise<ChangedMappings> {
    // An earlier attempt may have succeeded without an answer.
    return this.#edit((mappings, attempt) => withoutMapping(mappings, filter, { mustExist: attempt === 1 }), callLimits);
  }

  /** Replaces all mappings. @throws QuireError PRECONDITION_FAILED if they have changed since `version`; TOPIC_NOT_FOUND, INVALID_FIELD */
  async setMappings(table: MqttMappingsRequest, callLimits: CallLimits = {}): Promise<ChangedMappings> {
    // The result of a change is a valid argument.
    checkNames("setMappings", table, ["version", "mappings", "defaultPartitions", "isMovingRetained"]);
    const request = {
      expectedVersion: checkNumber("version", table.version, { value: 0, min: 0, max: 0x7fff_ffff }),
      mappings: table.mappings.map(checkMapping),
      defaultPartitions: checkNumber("defaultPartitions", table.defaultPartitions ?? 0, { value: 0, min: 0, max: limits.partitionsPerTopic }),
    };
    const answer = await this.#change(mqttService.SetMqttMappings, request, callLimits);
    return { ...tableFrom(answer), isMovingRetained: answer.isMovingRetained };
  }

  async #edit(edit: (mappings: MappingTable["mappings"], attempt: number) => MappingTable["mappings"], callLimits: CallLimits): Promise<ChangedMappings> {
    for (let attempt = 1; ; attempt++) {
      const { version, mappings } = await this.mappings(callLimits);
      try {
        return await this.setMappings({ version, mappings: edit(mappings, attempt) }, callLimits);
      } catch (error) {
        if (attempt === EDIT_ATTEMPTS || !(error instanceof QuireError && error.reason === "PRECONDITION_FAILED")) throw error;
      }
    }
  }

  #read<Request, Response>(method: UnaryMethod<Request, Response>, request: Init<Request>, callLimits: CallLimits): Promise<Response> {
    return this.#calls.callUpgraded(method, request, callLimits).catch(explainUnsupported);
  }

  /** The request must be idempotent. */
  #change<Request, Response>(method: UnaryMethod<Request, Response>, request: Init<Request>, given: CallLimits): Promise<Response> {
    const { timeoutMs = this.#options.adminTimeoutMs, signal } = given;
    return this.#calls.callUpgraded(method, request, { timeoutMs, ...(signal && { signal }) }, () => {}).catch(explainUnsupported);
  }
}

function explainUnsupported(error: unknown): never {
  if (!(error instanceof QuireError) || error.reason !== "UNSUPPORTED") throw error;
  throw new QuireError("UNSUPPORTED", "the brokers run a release without MQTT; upgrade them", { cause: error });
}
