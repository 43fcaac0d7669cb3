/** The RPCs that list users, rules and quotas. */
import type { AccessRule } from "../../base/access/access.ts";
import { hasConditions, holderOf } from "../../base/access/principals.ts";
import type { CallContext } from "../../base/call-context.ts";
import { accessLimits } from "../../base/limits.ts";
import { describeUser } from "../../core/cluster/access-info.ts";
import { ruleKey } from "../../core/cluster/metadata/rule-table.ts";
import { newestAccess } from "../../server/routing/access.ts";
import { onCluster } from "../../server/routing/needs.ts";
import type * as messages from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import type { Edge } from "../edge.ts";
import { ListPage } from "../list-page.ts";
import { refuseField } from "../validate.ts";
import { principalField } from "./access-fields.ts";

/** A page token names at most this much of the selection, so that the token stays within its limit. */
const SELECTION_LENGTH_MAX = 100;

/** A user who may not describe the cluster sees only itself. */
export async function listUsers(
  edge: Edge,
  request: messages.ListUsersRequest,
  { caller, permissions }: CallContext,
): Promise<Init<messages.ListUsersResponse>> {
  const { namePrefix } = request;
  if (namePrefix.length > accessLimits.nameLength) {
    refuseField("name_prefix", `has ${namePrefix.length} characters`, `use at most ${accessLimits.nameLength}`);
  }
  const page = new ListPage(request, namePrefix);
  const all = [...(await newestAccess(edge)).users()];
  const seesAll = permissions?.allows(onCluster("describe")) ?? true;
  const users = all.filter(({ name }) => name.startsWith(namePrefix) && (seesAll || name === caller.principal));
  const { items, nextPageToken } = pageOf(page, users, ({ name }) => name);
  return { users: items.map(describeUser), nextPageToken };
}

export async function listRules(edge: Edge, request: messages.ListRulesRequest): Promise<messages.ListRulesResponse> {
  const principal = request.principal && principalField(request.principal, "principal");
  const page = new ListPage(request, principal.slice(0, SELECTION_LENGTH_MAX));
  const access = await newestAccess(edge);
  const rules = principal === "" ? [...access.rules()] : access.rulesOf(holderOf(principal));
  const isListed = (rule: AccessRule): boolean => !hasConditions(principal) || rule.principal === principal;
  const { items, nextPageToken } = pageOf(page, rules.filter(isListed), ruleKey);
  return { rules: items, nextPageToken };
}

export async function listQuotas(
  edge: Edge,
  request: messages.ListQuotasRequest,
): Promise<messages.ListQuotasResponse> {
  const page = new ListPage(request, "");
  const { items, nextPageToken } = pageOf(
    page,
    [...(await newestAccess(edge)).quotas()],
    ({ user, clientId }) => `${user}\n${clientId}`,
  );
  return { quotas: items, nextPageToken };
}

function pageOf<Item>(
  page: ListPage,
  all: readonly Item[],
  keyOf: (item: Item) => string,
): { items: Item[]; nextPageToken: string } {
  const sorted = all.map((item) => ({ key: keyOf(item), item })).sort((a, b) => (a.key < b.key ? -1 : 1));
  const { items, nextPageToken } = page.ofNames(
    sorted,
    ({ key }) => key,
    ({ item }) => Buffer.byteLength(JSON.stringify(item)),
  );
  return { items: items.map(({ item }) => item), nextPageToken };
}
