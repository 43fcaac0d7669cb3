/** What the commands for MQTT sessions and retained messages share. Devices choose most of the texts. */
import { isUtf8 } from "node:buffer";
import { limits } from "../../../../base/limits.ts";
import { printable } from "../../../../base/text/printable.ts";
import { wholeCharacters } from "../../../../base/text/whole-characters.ts";
import { properties } from "../../../../cli/output/print.ts";
import type { MqttMessage } from "../../../../client/index.ts";
import { type Fact, HIDDEN_PAYLOAD, messageFacts } from "../../web/mqtt-model.ts";

export const limitOption = {
  limit: { type: "number", requiresArg: true, default: 100, describe: "Show at most this many; 0 shows all" },
} as const;

/** Returns the pages with the first `limit` items. 0 is no limit. */
export async function pagesUpTo<Page extends { readonly items: readonly unknown[]; readonly next: string | undefined }>(
  limit: number,
  read: (page: { readonly after: string | undefined; readonly pageSize: number }) => Promise<Page>,
): Promise<Page[]> {
  const pages: Page[] = [];
  for (let left = limit || Number.POSITIVE_INFINITY; ;) {
    const page = await read({ after: pages.at(-1)?.next, pageSize: Math.min(limits.pageSize, left) });
    pages.push(page);
    left -= page.items.length;
    if (page.next === undefined || left <= 0) return pages;
  }
}

export const sections = (...parts: readonly (string | false | undefined)[]): string =>
  parts.filter(Boolean).join("\n\n");

export const factsText = (facts: readonly Fact[]): string =>
  properties(facts.map(([name, value]) => [name, printable(value)]));

export function payloadText({ payload, payloadBytes }: MqttMessage): string {
  if (payload === undefined) return `(${HIDDEN_PAYLOAD})`;
  const bytes = payload.length < payloadBytes ? wholeCharacters(payload) : payload;
  return isUtf8(bytes) ? printable(bytes.toString().replace(/[\t\r\n]/g, " ")) : `(hex) ${payload.toString("hex")}`;
}

export const messageText = (message: MqttMessage, further: Fact): string =>
  factsText([
    ...messageFacts({ ...message, correlationHex: message.correlationData?.toString("hex") }),
    further,
    ["Payload", payloadText(message)],
  ]);

export const messageJson = ({ payload, correlationData, ...rest }: MqttMessage): object => ({
  ...rest,
  ...(payload && (isUtf8(payload) ? { payload: payload.toString() } : { payloadBase64: payload.toString("base64") })),
  correlationDataBase64: correlationData?.toString("base64"),
});
