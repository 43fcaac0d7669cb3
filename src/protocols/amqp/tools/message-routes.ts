/**
 * The console's requests about AMQP messages. Even a peek is a change, because consumers do not get the messages
 * meanwhile.
 */
import { MIB } from "../../../base/limits.ts";
import { wholeCharacters } from "../../../base/text/whole-characters.ts";
import type { AmqpGotMessage } from "../../../client/index.ts";
import { dataOf, WHOLE_PREVIEW_BYTES } from "../../../console/api/data.ts";
import type { CountAnswer } from "../../../console/api/messages.ts";
import { contentOf, DATA_FIELDS } from "../../../console/api/new-record.ts";
import { changeRoute, type Route } from "../../../console/api/routes.ts";
import { GET_MODES } from "../model/get-modes.ts";
import type { GotAnswer, PublishedAnswer, ShownMessage } from "../web/amqp-answers.ts";
import { NAME_FIELDS, nameIn } from "./change-routes.ts";

/** A get returns up to 3 MB, and binary bodies double as hexadecimal digits. */
const ANSWER_BYTES = 6 * MIB;

export const messageRoutes: readonly Route[] = [
  changeRoute(
    "/amqp/publish",
    ["vhost", "exchange", "routingKey", "properties", "body"],
    async (quire, fields): Promise<PublishedAnswer> => ({
      routed: await quire.amqp().publish({
        vhost: fields.requiredText("vhost"),
        exchange: fields.requiredText("exchange"),
        routingKey: fields.text("routingKey"),
        properties: fields.pairs("properties"),
        body: contentOf(fields.required("body", fields.object("body", DATA_FIELDS))),
      }),
    }),
  ),
  {
    ...changeRoute("/amqp/queue/get", [...NAME_FIELDS, "count", "mode"], async (quire, fields): Promise<GotAnswer> => {
      const options = { count: fields.wholeNumber("count"), mode: fields.oneOf("mode", GET_MODES) };
      return { messages: (await quire.amqp().get(nameIn(fields), options)).map(shownMessage) };
    }),
    memoryBytes: ANSWER_BYTES,
  },
  changeRoute("/amqp/queue/move", [...NAME_FIELDS, "to", "count"], (quire, fields) =>
    quire.amqp().move(nameIn(fields), { to: fields.requiredText("to"), count: fields.wholeNumber("count") }),
  ),
  changeRoute(
    "/amqp/queue/purge",
    NAME_FIELDS,
    async (quire, fields): Promise<CountAnswer> => ({ count: await quire.amqp().purge(nameIn(fields)) }),
  ),
];

const shownMessage = ({ body, ...message }: AmqpGotMessage): ShownMessage => ({
  ...message,
  body: dataOf(body.length < message.bodyBytes ? wholeCharacters(body) : Buffer.from(body), WHOLE_PREVIEW_BYTES),
});
