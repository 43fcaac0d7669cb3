import type { Quota } from "../../../../../base/access/access.ts";
import { isAnyName, isClientId, STORED_NAMES } from "../../../../../base/access/access-names.ts";
import { accessLimits } from "../../../../../base/limits.ts";
import { changeAccess, newestAccess } from "../../../../../server/routing/access.ts";
import { audited } from "../../../../../server/routing/audited.ts";
import type {
  AlterClientQuotasRequest,
  AlterClientQuotasResponse,
} from "../../../protocol/generated/alter-client-quotas.ts";
import type { KafkaCall, KafkaEdge } from "../../server/api.ts";
import { answerEach, checkCount, distinct, refuseRepeated } from "../admin-steps.ts";
import { needToAlter } from "../finer-rights.ts";
import { outcomeOf, refuse, SUCCESS, shown } from "../refusal.ts";

type Entry = AlterClientQuotasRequest["entries"][number];

const RATES = new Map<string, "bytesInPerSecond" | "bytesOutPerSecond">([
  ["producer_byte_rate", "bytesInPerSecond"],
  ["consumer_byte_rate", "bytesOutPerSecond"],
]);
/** These are never set, so their removal succeeds. Tools remove every key that their user has left empty. */
const KAFKA_ONLY = ["request_percentage", "controller_mutation_rate"];
const NO_LIMITS = {
  bytesInPerSecond: 0,
  bytesOutPerSecond: 0,
  recordsInPerSecond: 0,
  recordsOutPerSecond: 0,
  requestsPerSecond: 0,
  connections: 0,
};

/** Answers AlterClientQuotas. The limits that a request does not name stay, including those without a name in Kafka. */
export async function alterQuotas(
  { routing }: KafkaEdge,
  request: AlterClientQuotasRequest,
  call: KafkaCall,
): Promise<AlterClientQuotasResponse> {
  checkCount(request.entries.length, "quotas");
  const entries = await answerEach(call, distinct(request.entries, keyOf), async ({ item, isRepeated }) => {
    const { entity } = item;
    try {
      const changing = await needToAlter(call, "alter-configs", { resource: "cluster" });
      if (isRepeated) refuseRepeated(keyOf(item));
      const holder = holderOf(item);
      const rates = ratesOf(item);
      const quota = { ...NO_LIMITS, ...(await newestAccess(routing)).quota(holder), ...holder, ...rates };
      // The metadata merges the limits, because another request may change the quota meanwhile.
      const change = { quota: { ...NO_LIMITS, ...holder, ...rates }, ifPresent: rates };
      if (!request.validateOnly)
        await audited(call, { quota }, () => changeAccess(routing, { kind: "set-quota", ...change }, changing));
      return { entity, ...SUCCESS };
    } catch (thrown) {
      return { entity, ...outcomeOf(thrown) };
    }
  });
  return { entries };
}

const keyOf = ({ entity }: Entry): string =>
  String(entity.map(({ entityType, entityName }) => `${entityType}=${JSON.stringify(entityName)}`).sort());

const invalid = (message: string): never => refuse("INVALID_REQUEST", message);

function holderOf({ entity }: Entry): Pick<Quota, "user" | "clientId"> {
  if (entity.length === 0) invalid("the entity is empty; name a user, a client-id or both");
  const names = new Map<string, string>();
  for (const { entityType: type, entityName: name } of entity) {
    if (type !== "user" && type !== "client-id")
      invalid(`the entity type is ${shown(type)}; Quire has quotas only for user and client-id`);
    if (names.has(type)) refuseRepeated(type);
    // In a quota of Quire, these two names select more than one client.
    if (name === "" || name === "*") invalid(`the ${type} is ${shown(name)}; use a name, or the default entity`);
    names.set(type, name ?? "*");
  }
  const [user = "", clientId = ""] = [names.get("user"), names.get("client-id")];
  if (user !== "" && user !== "*" && !isAnyName(user)) invalid(`the user is ${shown(user)}; use ${STORED_NAMES}`);
  if (!isClientId(clientId))
    invalid(
      `the client-id is ${shown(clientId)}; use at most ${accessLimits.clientIdLength} printable ASCII characters`,
    );
  return { user, clientId };
}

function ratesOf({ ops }: Entry) {
  const rates: { bytesInPerSecond?: number; bytesOutPerSecond?: number } = {};
  for (const { key, value, remove } of ops) {
    if (remove && KAFKA_ONLY.includes(key)) continue;
    const rate =
      RATES.get(key) ??
      invalid(
        `Quire has no quota ${shown(key)}; ` +
          `use ${[...RATES.keys()].join(" or ")}, or limit requests with "quire quota set"`,
      );
    if (rate in rates) refuseRepeated(key);
    if (!remove && !(Number.isInteger(value) && value > 0))
      invalid(`${key} is ${value}; use a whole number above 0, or remove the quota`);
    rates[rate] = remove ? 0 : Math.min(value, Number.MAX_SAFE_INTEGER);
  }
  return rates;
}
