/** Users, permissions and limits. As in the general API, reading needs describe on the cluster, and changing alter. */

import { mapInTurns, sortInTurns } from "../../../../base/scheduler/long-lists.ts";
import { shown } from "../../../../base/shown.ts";
import { newestAccess } from "../../../../server/routing/access.ts";
import { vhostLimitsJson } from "../../model/definitions-json.ts";
import { compareNames } from "../../model/descriptions.ts";
import { shortText, wholeNumber } from "../../model/json-fields.ts";
import { detailsOfLimits, type NamedLimits, USER_LIMITS, VHOST_LIMITS } from "../../model/vhost-details.ts";
import {
  clearPermission,
  clearTopicPermissions,
  setPermission,
  setTopicPermission,
} from "../../service/definitions/change-permissions.ts";
import { accessOf, changeAudited, setUser, setUserLimits } from "../../service/definitions/change-users.ts";
import { listObjects } from "../../service/definitions/list-objects.ts";
import { UserAccess, vhostsByRuleName } from "../../service/definitions/user-access.ts";
import { type Answer, badRequest, declared, NO_CONTENT, notFound } from "./http-problem.ts";
import { listed, listedByName, withColumns } from "./list-query.ts";
import { ALTER_CLUSTER, type ApiRequest, DESCRIBE_CLUSTER, entryOf, laneOf, oneOf, type Routes } from "./route.ts";

const routes: Routes = {
  "GET users": async (request) => await listedByName(await ofAllUsers(request, userJson), request),
  "GET users/without-permissions": async (request) =>
    await listedByName(
      (await ofAllUsers(request, (user) => (user.vhosts.length === 0 ? [userJson(user)] : []))).flat(),
      request,
    ),
  "GET users/:name": (request) => withColumns(userJson(userAt(request)), request.query),
  async "PUT users/:name"(request) {
    const {
      routing,
      at: { name },
      body,
    } = request;
    const existed = routing.view.access.user(name) !== undefined;
    const keepsPassword = (body["password"] ?? body["password_hash"] ?? null) === null;
    const lost = await setUser(request, entryOf("users", { ...body, name }), keepsPassword);
    if (body["permissions"] !== undefined)
      routing.amqp.ignored.warn("the field permissions", "use PUT /api/permissions/VHOST/USER", { user: name });
    if (body["administrator"] !== undefined)
      routing.amqp.ignored.warn("the field administrator", "add administrator to the tags", { user: name });
    return warned(existed, lost);
  },
  async "DELETE users/:name"(request) {
    const { name: user } = userAt(request);
    await changeAudited(request, { kind: "delete-user", user }, { user });
    return NO_CONTENT;
  },

  "GET permissions": listPermissions,
  "GET vhosts/:vhost/permissions": listPermissions,
  "GET users/:name/permissions": (request) => listed(permissionsOf(userAt(request), undefined), request),
  "GET permissions/:vhost/:name": (request) =>
    withColumns(permittedUser(request).permission(request.at.vhost), request.query),
  async "PUT permissions/:vhost/:name"(request) {
    const {
      at: { vhost, name: user },
      body,
    } = request;
    checkExpressions(body, ["configure", "write", "read"]);
    const existed = userAt(request).vhosts.includes(vhost);
    return warned(existed, await setPermission(request, entryOf("permissions", { ...body, vhost, user })));
  },
  async "DELETE permissions/:vhost/:name"(request) {
    await clearPermission(request, permittedUser(request).name, request.at.vhost);
    return NO_CONTENT;
  },

  "GET topic-permissions": listTopicPermissions,
  "GET vhosts/:vhost/topic-permissions": listTopicPermissions,
  "GET users/:name/topic-permissions": (request) => listed(userAt(request).topicPermissions(undefined), request),
  "GET topic-permissions/:vhost/:name"(request) {
    const topics = userAt(request).topicPermissions(request.vhost);
    // Terraform reads the first element of an answer.
    if (topics.length === 0) throw notFound(`user ${shown(request.at.name)} has no topic permissions here`);
    return listed(topics, request);
  },
  async "PUT topic-permissions/:vhost/:name"(request) {
    const { at, body } = request;
    checkExpressions(body, ["write", "read"]);
    const exchange = shortText("exchange", body["exchange"]);
    const existed = userAt(request)
      .topicPermissions(at.vhost)
      .some((topic) => topic.exchange === exchange);
    await setTopicPermission(request, entryOf("topic_permissions", { ...body, vhost: at.vhost, user: at.name }));
    return declared(existed);
  },
  async "DELETE topic-permissions/:vhost/:name/:exchange?"(request) {
    const { at, parameters } = request;
    await clearTopicPermissions(request, { user: at.name, vhost: at.vhost, exchange: parameters["exchange"] });
    return NO_CONTENT;
  },

  async "GET user-limits/:name?"(request) {
    const all = request.at.name === "" ? await ofAllUsers(request, userJson) : [userJson(userAt(request))];
    return await listed(
      all.flatMap(({ name: user, limits: value }) => (Object.keys(value).length === 0 ? [] : { user, value })),
      request,
    );
  },
  "PUT user-limits/:name/:limit": (request) => limitUser(request, request.body["value"]),
  "DELETE user-limits/:name/:limit": (request) => limitUser(request, -1),
};

export const userRoutes: Routes = {
  ...Object.fromEntries(Object.entries(routes).map(([name, handle]) => [name, guarded(name, handle)])),
  "GET vhost-limits/:vhost?": async (request) =>
    await listed(vhostLimitsJson(await listObjects(request.routing, "vhost", request.vhost, request.call)), request),
  "PUT vhost-limits/:vhost/:limit": (request) => limitVhost(request, request.body["value"]),
  "DELETE vhost-limits/:vhost/:limit": (request) => limitVhost(request, -1),
};

/** The permission is checked first, so that no answer reveals which users exist. */
function guarded(route: string, handle: Routes[string]): Routes[string] {
  return async (request) => {
    await request.call.require([route.startsWith("GET ") ? DESCRIBE_CLUSTER : ALTER_CLUSTER]);
    await newestAccess(request.routing);
    return await handle(request);
  };
}

/** Every negative value removes the limit. */
const limitAt = ({ parameters }: ApiRequest, names: readonly (keyof NamedLimits)[], value: unknown): NamedLimits => ({
  [oneOf("the limit in the path", parameters["limit"], names)]:
    Number(value) < 0 ? -1 : wholeNumber("value", value, 0, Number.MAX_SAFE_INTEGER),
});

async function limitUser(request: ApiRequest, value: unknown): Promise<Answer> {
  await setUserLimits(request, userAt(request).name, limitAt(request, USER_LIMITS, value));
  return NO_CONTENT;
}

async function limitVhost(request: ApiRequest, value: unknown): Promise<Answer> {
  const details = detailsOfLimits(limitAt(request, VHOST_LIMITS, value));
  await request.routing.amqp.topology.changeVhost(request.at.vhost, details, request);
  return NO_CONTENT;
}

const warned = (existed: boolean, warnings: readonly string[]): Answer =>
  warnings.length === 0 ? declared(existed) : { status: existed ? 200 : 201, json: { warnings } };

function checkExpressions(body: ApiRequest["body"], fields: readonly string[]): void {
  const missing = fields.find((field) => typeof body[field] !== "string");
  if (missing !== undefined) throw badRequest(`${missing} must be a regular expression; an empty one allows nothing`);
}

const userAt = ({ routing, at }: ApiRequest): UserAccess => accessOf(routing, at.name);

function permittedUser(request: ApiRequest): UserAccess {
  const user = userAt(request);
  const { vhost } = request.at;
  if (user.vhosts.includes(vhost)) return user;
  throw notFound(`user ${shown(user.name)} has no permissions in the virtual host ${shown(vhost)}`);
}

/** Has no `password_hash`, because Quire does not keep one that RabbitMQ could read. */
const userJson = ({ name, tags, limits }: UserAccess) => ({ name, tags, limits });

const permissionsOf = (user: UserAccess, only: string | undefined) =>
  user.vhosts.filter((vhost) => vhost === (only ?? vhost)).map((vhost) => user.permission(vhost));

function listPermissions(request: ApiRequest): Promise<Answer> {
  return listByVhost(request, (user) => permissionsOf(user, request.vhost));
}

function listTopicPermissions(request: ApiRequest): Promise<Answer> {
  return listByVhost(request, (user) => user.topicPermissions(request.vhost));
}

async function listByVhost(
  request: ApiRequest,
  itemsOf: (user: UserAccess) => readonly { readonly vhost: string; readonly user: string }[],
): Promise<Answer> {
  const items = (await ofAllUsers(request, itemsOf)).flat();
  const sorted = await sortInTurns(laneOf(request), items, (a, b) =>
    compareNames({ vhost: a.vhost, name: a.user }, { vhost: b.vhost, name: b.user }),
  );
  return await listed(sorted, request);
}

/** In the order of the names. */
async function ofAllUsers<Item>(request: ApiRequest, itemOf: (user: UserAccess) => Item): Promise<Item[]> {
  const { routing } = request;
  const lane = laneOf(request);
  const vhosts = vhostsByRuleName(routing);
  const users = await sortInTurns(lane, [...routing.view.access.users()], (a, b) => (a.name < b.name ? -1 : 1));
  return await mapInTurns(lane, users, (user) => itemOf(new UserAccess(routing, user, vhosts)));
}
