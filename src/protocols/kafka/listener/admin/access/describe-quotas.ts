/** DescribeClientQuotas. Kafka's tool for configurations cannot describe a user's SCRAM credentials without it. */

import type { Quota } from "../../../../../base/access/access.ts";
import { newestAccess } from "../../../../../server/routing/access.ts";
import type {
  DescribeClientQuotasRequest,
  DescribeClientQuotasResponse,
} from "../../../protocol/generated/describe-client-quotas.ts";
import type { KafkaCall, KafkaEdge } from "../../server/api.ts";
import { flatMapAll } from "../admin-steps.ts";
import { needConfigs } from "../finer-rights.ts";
import { outcomeOf, refuse, SUCCESS } from "../refusal.ts";

/** The numbers of the protocol. The third one selects the default entity, whose name is null. */
const MatchType = { exact: 0, any: 2 } as const;
/** A filter has at most one component each for the user and the client id, or one for the address. */
const COMPONENTS_MAX = 2;

export async function describeQuotas(
  edge: KafkaEdge,
  filter: DescribeClientQuotasRequest,
  call: KafkaCall,
): Promise<DescribeClientQuotasResponse> {
  try {
    await needConfigs(call, "cluster");
    checkComponents(filter);
    const quotas = [...(await newestAccess(edge.routing)).quotas()];
    return { ...SUCCESS, entries: await flatMapAll(call, quotas, (quota) => quotaEntries(filter, [quota])) };
  } catch (thrown) {
    return { ...outcomeOf(thrown), entries: null };
  }
}

function checkComponents({ components }: DescribeClientQuotasRequest): void {
  if (components.length > COMPONENTS_MAX)
    refuse("INVALID_REQUEST", `the filter has ${components.length} components; use at most ${COMPONENTS_MAX}`);
}

/** Only the limits of bytes have names in Kafka. */
export function quotaEntries({ components, strict }: DescribeClientQuotasRequest, quotas: readonly Quota[]) {
  return quotas.flatMap(({ user, clientId, bytesInPerSecond, bytesOutPerSecond }) => {
    const entity = Object.entries({ user, "client-id": clientId }).flatMap(([entityType, name]) =>
      name === "" ? [] : { entityType, entityName: name === "*" ? null : name },
    );
    const isSelected = components.every(({ entityType, matchType, match }) =>
      entity.some(
        (part) =>
          part.entityType === entityType &&
          (matchType === MatchType.any || part.entityName === (matchType === MatchType.exact ? match : null)),
      ),
    );
    const values = Object.entries({
      producer_byte_rate: bytesInPerSecond,
      consumer_byte_rate: bytesOutPerSecond,
    }).flatMap(([key, value]) => (value === 0 ? [] : { key, value }));
    return isSelected && values.length > 0 && !(strict && entity.length > components.length) ? { entity, values } : [];
  });
}
