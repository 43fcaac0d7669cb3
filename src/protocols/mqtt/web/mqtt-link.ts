import { withQuery } from "../../../console/web/shell/requests.ts";

/** Returns the address of a detail page. The text is a parameter, because it can contain slashes. */
export const mqttLink = (kind: "client" | "group" | "message", text: string): string =>
  withQuery("/mqtt", { [kind]: text });
