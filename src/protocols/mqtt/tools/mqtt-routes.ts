import { limits } from "../../../base/limits.ts";
import { wholeCharacters } from "../../../base/text/whole-characters.ts";
import type { MqttMessage } from "../../../client/index.ts";
import { HttpError } from "../../../console/api/api-error.ts";
import { dataOf, LIST_PREVIEW_BYTES, WHOLE_PREVIEW_BYTES } from "../../../console/api/data.ts";
import { Fields } from "../../../console/api/fields.ts";
import type { CountAnswer } from "../../../console/api/messages.ts";
import { PAGE_FIELDS, pageOf } from "../../../console/api/read-routes.ts";
import { sendDownload } from "../../../console/api/record-routes.ts";
import { changeRoute, type Route, readRoute } from "../../../console/api/routes.ts";
import { MQTT_ORDERS, MQTT_STATES } from "../model/descriptions.ts";
import { parseLevels } from "../model/mapping.ts";
import type { MqttClientAnswer, MqttRetainedAnswer, ShownMqttMessage } from "../web/mqtt-answers.ts";

const parameter = (query: URLSearchParams, name: string): string => Fields.ofQuery(query, [name]).requiredText(name);
const listOf = (fields: Fields) => ({ ...pageOf(fields), order: fields.oneOf("order", MQTT_ORDERS) });

function shownMessage({ payload, correlationData, ...rest }: MqttMessage): ShownMqttMessage {
  const data =
    payload && dataOf(payload.length < rest.payloadBytes ? wholeCharacters(payload) : payload, payload.length);
  return {
    ...rest,
    payload: data && { ...data, bytes: rest.payloadBytes },
    correlationHex: correlationData?.toString("hex"),
  };
}

/** The requests of the page for MQTT. */
export const mqttRoutes: readonly Route[] = [
  { kind: "read", path: "/mqtt", run: (quire) => quire.mqtt().summary() },
  { kind: "read", path: "/mqtt/mappings", run: (quire) => quire.mqtt().mappings() },
  {
    kind: "read",
    path: "/mqtt/groups",
    run: async (quire, { query }) => await quire.mqtt().sharedGroups(listOf(Fields.ofQuery(query, PAGE_FIELDS))),
  },
  {
    kind: "read",
    path: "/mqtt/group",
    run: async (quire, { query }) => await quire.mqtt().sharedGroup(parameter(query, "filter")),
  },
  readRoute("/mqtt/clients", [...PAGE_FIELDS, "state"], (quire, fields) =>
    quire.mqtt().clients({ ...listOf(fields), state: fields.oneOf("state", MQTT_STATES) }),
  ),
  {
    kind: "read",
    path: "/mqtt/client",
    async run(quire, { query }): Promise<MqttClientAnswer> {
      const { will, ...client } = await quire.mqtt().client(parameter(query, "id"));
      return { ...client, will: will && shownMessage(will) };
    },
  },
  {
    kind: "read",
    path: "/mqtt/retained",
    memoryBytes: limits.responseBytes,
    async run(quire, { query }): Promise<MqttRetainedAnswer> {
      const fields = Fields.ofQuery(query, ["filter", "after"]);
      const { items, next } = await quire
        .mqtt()
        .retained({ filter: fields.text("filter"), after: fields.text("after"), payloadBytesMax: LIST_PREVIEW_BYTES });
      return { items: items.map(shownMessage), next };
    },
  },
  {
    kind: "read",
    path: "/mqtt/message",
    memoryBytes: limits.responseBytes,
    async run(quire, { query }) {
      const message = await quire
        .mqtt()
        .retainedMessage(parameter(query, "name"), { payloadBytesMax: WHOLE_PREVIEW_BYTES });
      if (message === undefined) throw new HttpError(404, "this MQTT topic has no retained message");
      return shownMessage(message);
    },
  },
  {
    kind: "stream",
    path: "/mqtt/payload",
    memoryBytes: limits.largeBatchBytes,
    async run(quire, { query, response, signal }) {
      const message = await quire.mqtt().retainedMessage(parameter(query, "name"), { signal });
      if (message?.payload === undefined)
        throw new HttpError(404, "this MQTT topic has no retained message that you may read");
      sendDownload(response, "payload.bin", message.payload);
    },
  },
  changeRoute("/mqtt/map", ["filter", "topic", "levels"], (quire, fields) => {
    const levels = fields.text("levels");
    return quire.mqtt().map(fields.requiredText("filter"), fields.requiredText("topic"), {
      levels: levels ? parseLevels(levels) : undefined,
    });
  }),
  changeRoute("/mqtt/unmap", ["filter"], (quire, fields) => quire.mqtt().unmap(fields.requiredText("filter"))),
  changeRoute("/mqtt/delete-session", ["id"], (quire, fields) => quire.mqtt().deleteSession(fields.requiredText("id"))),
  changeRoute(
    "/mqtt/delete-retained",
    ["filter"],
    async (quire, fields): Promise<CountAnswer> => ({
      count: await quire.mqtt().deleteRetained(fields.requiredText("filter")),
    }),
  ),
];
