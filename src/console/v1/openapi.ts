/** Describes the routes in OpenAPI 3.1. */
import type { Clock } from "../../base/ports.ts";
import { ERROR_SCHEMA } from "./errors.ts";
import { jobRoutes } from "./job-routes.ts";
import { readRoute } from "./read-route.ts";
import { type Properties, type Schema, text, type V1Route } from "./route.ts";
import { sendRoutes } from "./send-routes.ts";

export const createRoutes = (clock: Clock): V1Route[] => [...sendRoutes, readRoute(clock), ...jobRoutes];

const PATH_VALUES: Properties = {
  topic: text("The name of the topic."),
  group: text("The name of the queue group."),
  token: text("The token of a job that was taken."),
};

const json = (description: string, schema: Schema) => ({ description, content: { "application/json": { schema } } });

const parameters = (place: string, properties: Properties = {}): object[] =>
  Object.entries(properties).map(([name, { description, ...schema }]) => ({
    name,
    in: place,
    required: place === "path",
    description,
    schema,
  }));

function operationOf({ name, summary, path, query, headers, body, answer, events }: V1Route): object {
  const inPath = Object.fromEntries(Object.entries(PATH_VALUES).filter(([value]) => path.includes(`:${value}`)));
  const success = json("Success.", answer);
  const stream = events && { "text/event-stream": { schema: text(events) } };
  const bytes = body && { description: body.description, content: { "application/octet-stream": {} } };
  return {
    operationId: name,
    summary,
    parameters: [...parameters("path", inPath), ...parameters("query", query), ...parameters("header", headers)],
    requestBody: body?.schema === undefined ? bytes : { ...json(body.description, body.schema), required: true },
    responses: {
      200: { ...success, content: { ...success.content, ...stream } },
      default: json("A refusal or a failure.", { $ref: "#/components/schemas/Error" }),
    },
  };
}

export function openApiOf(routes: readonly V1Route[]): object {
  const paths: Record<string, object> = {};
  for (const route of routes) {
    const path = route.path.replace(/:(\w+)/g, "{$1}");
    paths[path] = { ...paths[path], [route.kind === "read" ? "get" : "post"]: operationOf(route) };
  }
  return {
    openapi: "3.1.0",
    info: { title: "Quire", version: "1", description: "Sends and reads records, and works on jobs." },
    security: [{}, { bearer: [] }, { basic: [] }],
    paths,
    components: {
      schemas: { Error: ERROR_SCHEMA },
      securitySchemes: {
        bearer: { type: "http", scheme: "bearer", description: "An API token or a JWT." },
        basic: { type: "http", scheme: "basic" },
      },
    },
  };
}
