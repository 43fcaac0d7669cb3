import { assert } from "../../../../base/assert.js";
import { features, NEWEST_FEATURE_LEVEL, OLDEST_FEATURE_LEVEL } from "../../../../base/feature-level.js";
import { metricsOf } from "../../../../base/metrics/metrics-of.js";
import type { Counter, Metrics } from "../../../../base/ports.js";
import type { ClusterView } from "../../../../core/cluster/view.js";
import { ConnectionRefusal } from "../../../../server/listener/connection-refusal.js";
import { kafkaMetrics } from "../../model/kafka-metrics.js";
import type { ApiFacts } from "../../protocol/api-codec.js";
import { ErrorCode } from "../../protocol/error-codes.js";
import { ApiVersions, type ApiVersionsResponse } from "../../protocol/generated/api-versions.js";
import { SaslAuthenticate } from "../../protocol/generated/sasl-authenticate.js";
import { SaslHandshake } from "../../protocol/generated/sasl-handshake.js";
import { encodeResponse, type RequestHeader } from "../../protocol/headers.js";
import type { ServedApi } from "./api.js";

export const PRODUCE_KEY = 0;
export const FETCH_KEY = 1;

/** The APIs and versions that the listener serves. */
export class ApiTable {
  readonly #apis = new Map<number, ServedApi>();
  readonly #facts = new Map<number, ApiFacts>();
  readonly #requests = new Map<number, Counter>();
  readonly #metrics: Metrics;
  readonly #view: ClusterView;

  constructor(apis: readonly ServedApi[], metrics: Metrics, view: ClusterView) {
    this.#view = view;
    this.#metrics = metrics;
    for (const api of apis) this.#apis.set(api.codec.key, api);
    for (const facts of [...apis.map(({ codec }) => codec), ApiVersions, SaslHandshake, SaslAuthenticate].sort(
      (a, b) => a.key - b.key,
    )) {
      assert(!this.#facts.has(facts.key), () => `one area serves ${facts.name}`);
      this.#facts.set(facts.key, facts);
    }
  }

  /**
   * Counts a request, and returns its API; undefined for ApiVersions and SASL.
   *
   * @throws ConnectionRefusal if the API or its version is not served
   */
  find({ apiKey, apiVersion }: RequestHeader): ServedApi | undefined {
    const facts = this.#facts.get(apiKey);
    if (facts === undefined)
      throw new ConnectionRefusal("unsupported", `the request has the API key ${apiKey}, which is not served`);
    const { name, minVersion, maxVersion } = facts;
    if ((apiVersion < minVersion || apiVersion > maxVersion) && facts !== ApiVersions) {
      throw new ConnectionRefusal(
        "unsupported",
        `${name} has version ${apiVersion}; set the client to a Kafka that has versions ${minVersion} to ${maxVersion}`,
      );
    }
    let requests = this.#requests.get(apiKey);
    if (requests === undefined) {
      requests = metricsOf(this.#metrics, kafkaMetrics).counter("quire_kafka_requests_total", { api: name });
      this.#requests.set(apiKey, requests);
    }
    requests.add();
    return this.#apis.get(apiKey);
  }

  /** Answers ApiVersions. A client with an unknown version gets version 0, from which it learns the versions to try. */
  versions(header: RequestHeader): Buffer[] {
    if (header.apiVersion >= ApiVersions.minVersion && header.apiVersion <= ApiVersions.maxVersion) {
      return encodeResponse(ApiVersions, header, {
        apiKeys: [...this.#facts.values()].map(advertised),
        ...featuresOf(this.#view.featureLevel),
      });
    }
    return encodeResponse(
      ApiVersions,
      { ...header, apiVersion: 0 },
      { errorCode: ErrorCode.UNSUPPORTED_VERSION, apiKeys: [advertised(ApiVersions)] },
    );
  }
}

const advertised = ({ key, minVersion, maxVersion }: ApiFacts) => ({ apiKey: key, minVersion, maxVersion });

/**
 * Kafka's features whose level 1 means that a kind of group is served, with the feature level it needs.
 * `transaction.version` is absent, because its level 2 would make producers use KIP-890 part 2. `metadata.version` is
 * absent, because it names a release of Kafka.
 */
const GROUP_FEATURES = { "group.version": features.kafka.level, "share.version": features.shareGroups.level };

/**
 * Returns the features of ApiVersions. Only the feature level changes, and it only rises, so it is also their epoch.
 */
function featuresOf(featureLevel: number): ApiVersionsResponse {
  const features = [
    {
      name: "quire.feature.level",
      minVersion: OLDEST_FEATURE_LEVEL,
      maxVersion: NEWEST_FEATURE_LEVEL,
      level: featureLevel,
    },
    ...Object.entries(GROUP_FEATURES).flatMap(([name, needed]) =>
      featureLevel >= needed ? { name, minVersion: 1, maxVersion: 1, level: 1 } : [],
    ),
  ];
  return {
    supportedFeatures: features,
    finalizedFeaturesEpoch: featureLevel,
    finalizedFeatures: features.map(({ name, level }) => ({ name, minVersionLevel: level, maxVersionLevel: level })),
  };
}
