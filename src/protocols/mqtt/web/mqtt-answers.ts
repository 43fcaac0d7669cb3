/**
 * The JSON that the console's pages for MQTT exchange with their server, below `/api`.
 *
 * | Request | Response |
 * | --- | --- |
 * | `GET /mqtt`, `GET /mqtt/mappings`, `GET /mqtt/group?filter=` | `MqttSummary`, `MqttMappings` and `MqttSharedGroupDetail` of the client |
 * | `GET /mqtt/clients?state=&contains=&order=&after=&pageSize=` (also `/groups`, without `state`) | `MqttPage` of the client |
 * | `GET /mqtt/client?id=` | `MqttClientAnswer` |
 * | `GET /mqtt/retained?filter=&after=`, `GET /mqtt/message?name=` | `MqttRetainedAnswer`, `ShownMqttMessage` |
 * | `POST /mqtt/delete-session` with `{ id }`, `POST /mqtt/delete-retained` with `{ filter }` | `{}`, `CountAnswer` |
 * | `POST /mqtt/map` with `{ filter, topic, levels }`, `POST /mqtt/unmap` with `{ filter }`; `GET /mqtt/payload?name=` | `MqttMappings`; the bytes, as a download |
 */

import type { Data } from "../../../console/api/messages.ts";
import type { MqttClientDetail, MqttMessage } from "../client/public-types.ts";

/** The payload is absent unless the user may read the MQTT topic. */
export interface ShownMqttMessage extends Omit<MqttMessage, "payload" | "correlationData"> {
  readonly payload: Data | undefined;
  readonly correlationHex: string | undefined;
}

export interface MqttClientAnswer extends Omit<MqttClientDetail, "will"> {
  readonly will: ShownMqttMessage | undefined;
}

export interface MqttRetainedAnswer {
  readonly items: readonly ShownMqttMessage[];
  readonly next: string | undefined;
}
