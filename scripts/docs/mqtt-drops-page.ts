/** The manual's table of the reasons for which a broker drops an MQTT message. */
import { existsSync } from "node:fs";
import { code, type Page, page, table } from "./page.ts";

interface Losses {
  readonly DROP_REASONS: readonly string[];
  explainDrop(reason: string): { readonly cause: string; readonly remedy?: string };
}

/** The table is looked up, because a build can omit MQTT. */
const FILE = new URL("../../src/protocols/mqtt/model/losses.ts", import.meta.url);
const losses: Losses | undefined = existsSync(FILE) ? await import(FILE.href) : undefined;

/** Returns no page in a build without MQTT. */
export function mqttDropsPages(): Page[] {
  if (losses === undefined) return [];
  const rows = losses.DROP_REASONS.map((reason) => {
    const { cause, remedy = "" } = losses.explainDrop(reason);
    return [code(reason), cause, remedy];
  });
  return [
    page({ path: "docs/reference/mqtt-drops.md", title: "Dropped MQTT messages" }, [
      "These are the labels of `quire_mqtt_dropped_total`. A reason with a remedy also raises a warning in " +
        "`quire cluster status` and the console. The MQTT reference has " +
        "[further notes](docs/reference/mqtt.md#dropped-messages).",
      table(["Reason", "Messages were dropped because", "Remedy"], rows),
    ]),
  ];
}
