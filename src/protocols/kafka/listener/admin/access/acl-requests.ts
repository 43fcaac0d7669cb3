/** DescribeAcls, CreateAcls and DeleteAcls. */

import type { AccessRule } from "../../../../../base/access/access.ts";
import { QuireError } from "../../../../../base/errors.ts";
import { accessLimits } from "../../../../../base/limits.ts";
import { changeAccess, newestAccess } from "../../../../../server/routing/access.ts";
import { audited } from "../../../../../server/routing/audited.ts";
import { type Acl, aclsOf, PermissionType } from "../../../model/acl.ts";
import { ErrorCode } from "../../../protocol/error-codes.ts";
import type { CreateAclsRequest, CreateAclsResponse } from "../../../protocol/generated/create-acls.ts";
import type { DeleteAclsRequest, DeleteAclsResponse } from "../../../protocol/generated/delete-acls.ts";
import type { DescribeAclsRequest, DescribeAclsResponse } from "../../../protocol/generated/describe-acls.ts";
import type { KafkaCall, KafkaEdge } from "../../server/api.ts";
import { checkCount, flatMapAll, need } from "../admin-steps.ts";
import { type Outcome, outcomeOf, SUCCESS } from "../refusal.ts";
import { creationsOf, deletionOf, distinctRules } from "./acl-changes.ts";
import { matches } from "./acl-filter.ts";

export async function describeAcls(
  { routing }: KafkaEdge,
  filter: DescribeAclsRequest,
  call: KafkaCall,
): Promise<DescribeAclsResponse> {
  try {
    await need(call, "describe", "cluster");
    const resources = new Map<string, Acl & { acls: Acl[] }>();
    const all = await flatMapAll(call, [...(await newestAccess(routing)).rules()], aclsOf);
    await routing.scheduler.of(call).each(all, (acl) => {
      if (!matches(filter, acl)) return;
      const key = `${acl.resourceType} ${acl.patternType} ${acl.resourceName}`;
      if (resources.get(key)?.acls.push(acl) === undefined) resources.set(key, { ...acl, acls: [acl] });
    });
    return { ...SUCCESS, resources: [...resources.values()] };
  } catch (thrown) {
    return outcomeOf(thrown);
  }
}

/** The rules of a request are added together, so that none that allows is in force before one that denies. */
export async function createAcls(
  edge: KafkaEdge,
  { creations }: CreateAclsRequest,
  call: KafkaCall,
): Promise<CreateAclsResponse> {
  try {
    checkCount(creations.length, "ACLs", accessLimits.rulesPerRequest);
    await need(call, "alter", "cluster");
    const access = await newestAccess(edge.routing);
    const acls = creations.map(({ resourcePatternType, ...acl }) => ({ ...acl, patternType: resourcePatternType }));
    const decided = creationsOf(acls, (principal) => access.rulesOf(principal), edge.settings);
    const add = distinctRules(decided.flatMap((each) => (each instanceof QuireError ? [] : each)));
    // With only the other ACLs in force, users could do what the refused one was meant to prevent.
    const refusedDenial = decided.find(
      (each, at) => each instanceof QuireError && acls[at]?.permissionType === PermissionType.deny,
    );
    const outcome =
      refusedDenial === undefined ? await changeRules(edge, { add, remove: [] }, call) : NOT_WITHOUT_DENIAL;
    return { results: decided.map((each) => (each instanceof QuireError ? outcomeOf(each) : outcome)) };
  } catch (thrown) {
    const outcome = outcomeOf(thrown);
    return { results: creations.map(() => outcome) };
  }
}

const NOT_WITHOUT_DENIAL: Outcome = {
  errorCode: ErrorCode.INVALID_REQUEST,
  errorMessage: "the ACL was not created, because an ACL of the same request that denies was refused",
};

export async function deleteAcls(
  edge: KafkaEdge,
  { filters }: DeleteAclsRequest,
  call: KafkaCall,
): Promise<DeleteAclsResponse> {
  try {
    checkCount(filters.length, "filters", accessLimits.rulesPerRequest);
    await need(call, "alter", "cluster");
    // A large deletion takes several changes. Rules that deny go last, so that no step allows more than the start or
    // the end.
    const rules = [...(await newestAccess(edge.routing)).rules()];
    const deletions = await flatMapAll(call, rules, (rule) => [deletionOf(filters, rule) ?? []].flat());
    deletions.sort((a, b) => Number(a.rule.deny) - Number(b.rule.deny));
    const filterResults = filters.map(() => ({ ...SUCCESS, matchingAcls: [] as (Acl & Outcome)[] }));
    let outcome = SUCCESS;
    while (deletions.length > 0) {
      const some = deletions.splice(0, accessLimits.rulesPerRequest);
      const remove = some.map(({ rule }) => rule);
      const add = some.flatMap(({ rest }) => rest ?? []);
      if (outcome === SUCCESS) outcome = await changeRules(edge, { add, remove }, call);
      for (const { filter, acl } of some.flatMap(({ acls }) => acls))
        filterResults[filter]?.matchingAcls.push({ ...acl, ...outcome });
    }
    return { filterResults };
  } catch (thrown) {
    const outcome = outcomeOf(thrown);
    return { filterResults: filters.map(() => outcome) };
  }
}

async function changeRules(
  { routing }: KafkaEdge,
  change: Record<"add" | "remove", readonly AccessRule[]>,
  call: KafkaCall,
): Promise<Outcome> {
  if (change.add.length + change.remove.length === 0) return SUCCESS;
  return await audited(call, change, () => changeAccess(routing, { kind: "change-rules", ...change }, call)).then(
    () => SUCCESS,
    outcomeOf,
  );
}
