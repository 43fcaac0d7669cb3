import { systemClock } from "../../src/base/system-ports.ts";
import { createRoutes, openApiOf } from "../../src/console/v1/openapi.ts";
import type { Page } from "./page.ts";

export const openApiPage = (): Page => ({
  path: "docs/reference/openapi.json",
  text: `${JSON.stringify(openApiOf(createRoutes(systemClock)), undefined, 2)}\n`,
});
