/** The manual's tables of the Kafka requests and configurations that a broker serves. */
import { SHARE_CONFIGS } from "../../src/base/queues/share-configs.ts";
import { SHARE_DEFAULTS } from "../../src/base/queues/share-settings.ts";
import { TOPIC_CONFIGS } from "../../src/protocols/kafka/listener/admin/configs/topic-configs.ts";
import { ALL_CODECS } from "../../test/protocols/kafka/protocol/generated/all-codecs.ts";
import { code, type Page, page, table } from "./page.ts";

const requests = (): string[] => [
  "## Requests",
  "Except for ApiVersions, a request with any other version closes the connection. The Kafka reference names the " +
    "[alternatives to missing requests](docs/reference/kafka.md#supported-requests).",
  table(
    ["Request", "Lowest version", "Highest version"],
    ALL_CODECS.map(({ client }) => client)
      .sort((a, b) => a.name.localeCompare(b.name, "en"))
      .map(({ name, minVersion, maxVersion }) => [name, String(minVersion), String(maxVersion)]),
  ),
];

/** Configurations with the same meaning share a row. */
function topicConfigs(): string[] {
  const namesByMeaning = new Map<string, string[]>();
  for (const { name, doc } of TOPIC_CONFIGS) namesByMeaning.getOrInsert(doc, []).push(code(name));
  return [
    "## Topic configurations",
    "Numbers are clamped to the ranges of [Quire's settings](docs/reference/settings.md#topic-settings). Unknown " +
      "names, and changes to a fixed value, are rejected. The Kafka reference has " +
      "[further notes](docs/reference/kafka.md#topic-configuration).",
    table(
      ["Configuration", "Meaning"],
      [...namesByMeaning].map(([meaning, names]) => [names.join(", "), meaning]),
    ),
  ];
}

const shareConfigs = (): string[] => [
  "## Share group configurations",
  table(
    ["Configuration", "Default", "Values"],
    SHARE_CONFIGS.map(({ name, setting, allowed }) => [code(name), String(SHARE_DEFAULTS[setting]), allowed]),
  ),
];

export const kafkaRequestsPage = (): Page =>
  page({ path: "docs/reference/kafka-requests.md", title: "Kafka requests and configurations" }, [
    ...requests(),
    ...topicConfigs(),
    ...shareConfigs(),
  ]);
