import { assert } from "../../../../base/assert.ts";
import { FEATURE_LEVEL_MIN, NEWEST_FEATURE_LEVEL } from "../../../../base/feature-level.ts";
import { metricsOf } from "../../../../base/metrics/metrics-of.ts";
import type { Counter, Metrics } from "../../../../base/ports.ts";
import type { ClusterView } from "../../../../core/cluster/view.ts";
import { ConnectionRefusal } from "../../../../server/listener/connection-refusal.ts";
import { kafkaMetrics } from "../../model/kafka-metrics.ts";
import type { ApiFacts } from "../../protocol/api-codec.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import { ApiVersions, type ApiVersionsResponse } from "../../protocol/generated/api-versions.ts";
import { SaslAuthenticate } from "../../protocol/generated/sasl-authenticate.ts";
import { SaslHandshake } from "../../protocol/generated/sasl-handshake.ts";
import { encodeResponse, type RequestHeader } from "../../protocol/headers.ts";
import type { ServedApi } from "./api.ts";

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
    const requests = this.#requests.getOrInsertComputed(apiKey, () =>
      metricsOf(this.#metrics, kafkaMetrics).counter("quire_kafka_requests_total", { api: name }),
    );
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

/** Kafka's features. `metadata.version` is absent, because it names a release of Kafka. */
const KAFKA_FEATURES = [
  { name: "group.version", level: 1 },
  { name: "share.version", level: 1 },
  { name: "transaction.version", level: 2 },
];

/**
 * Returns the features of ApiVersions. Only the feature level changes, and it only rises, so it is also their epoch.
 */
function featuresOf(featureLevel: number): ApiVersionsResponse {
  const features = [
    {
      name: "quire.feature.level",
      minVersion: FEATURE_LEVEL_MIN,
      maxVersion: NEWEST_FEATURE_LEVEL,
      level: featureLevel,
    },
    ...KAFKA_FEATURES.map(({ name, level }) => ({ name, minVersion: 1, maxVersion: level, level })),
  ];
  return {
    supportedFeatures: features,
    finalizedFeaturesEpoch: featureLevel,
    finalizedFeatures: features.map(({ name, level }) => ({ name, minVersionLevel: level, maxVersionLevel: level })),
  };
}
