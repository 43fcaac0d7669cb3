/** Users, permissions and limits. As in the general API, reading needs describe on the cluster, and changing alter. */
import { mapInTurns, sortInTurns } from "../../../../base/scheduler/long-lists.js";
import { shown } from "../../../../base/shown.js";
import { newestAccess } from "../../../../server/routing/access.js";
import {
  accessOf,
  changeAudited,
  clearPermission,
  setPermission,
  setUser,
} from "../../service/definitions/change-users.js";
import { UserAccess, vhostsByRuleName } from "../../service/definitions/user-access.js";
import { ALTER_CLUSTER, DESCRIBE_CLUSTER } from "./cluster-routes.js";
import { type Answer, badRequest, declared, NO_CONTENT, notFound, ok } from "./http-problem.js";
import { listed, listedByName, withColumns } from "./list-query.js";
import { type ApiRequest, entryOf, laneOf, oneOf, type Routes } from "./route.js";

const VHOST_LIMITS = ["max-connections", "max-queues"];
const USER_LIMITS = ["max-connections", "max-channels"];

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
    return lost.length === 0 ? declared(existed) : { status: existed ? 200 : 201, json: { warnings: lost } };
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
    const missing = ["configure", "write", "read"].find((field) => typeof body[field] !== "string");
    if (missing !== undefined) throw badRequest(`${missing} must be a regular expression; an empty one allows nothing`);
    const existed = userAt(request).vhosts.includes(vhost);
    await setPermission(request, entryOf("permissions", { ...body, vhost, user }));
    return declared(existed);
  },
  async "DELETE permissions/:vhost/:name"(request) {
    await clearPermission(request, permittedUser(request), request.at.vhost);
    return NO_CONTENT;
  },

  "GET user-limits/:name?"(request) {
    if (request.at.name !== "") userAt(request);
    return ok([]);
  },
  "PUT user-limits/:name/:limit"(request) {
    userAt(request);
    return setLimit(request, USER_LIMITS, request.body["value"]);
  },
  "DELETE user-limits/:name/:limit"(request) {
    userAt(request);
    return setLimit(request, USER_LIMITS, -1);
  },
};

export const userRoutes: Routes = {
  ...Object.fromEntries(Object.entries(routes).map(([name, handle]) => [name, guarded(name, handle)])),
  // Terraform reads and deletes the limits of every virtual host, also if it sets none.
  "GET vhost-limits/:vhost?": () => ok([]),
  "PUT vhost-limits/:vhost/:limit": (request) => setLimit(request, VHOST_LIMITS, request.body["value"]),
  "DELETE vhost-limits/:vhost/:limit": (request) => setLimit(request, VHOST_LIMITS, -1),
};

/** The permission is checked first, so that no answer reveals which users exist. */
function guarded(route: string, handle: Routes[string]): Routes[string] {
  return async (request) => {
    await request.call.require([route.startsWith("GET ") ? DESCRIBE_CLUSTER : ALTER_CLUSTER]);
    await newestAccess(request.routing);
    return await handle(request);
  };
}

/**
 * Accepts only "no limit", which is a negative value. A quota is no substitute, because each broker counts it alone.
 */
function setLimit({ parameters }: ApiRequest, names: readonly string[], value: unknown): Answer {
  const limit = oneOf("the limit in the path", parameters["limit"], names);
  if (Number(value) < 0) return NO_CONTENT;
  throw badRequest(`Quire cannot enforce ${limit}; quire quota set limits the connections of a user on each broker`);
}

const userAt = ({ routing, at }: ApiRequest): UserAccess => accessOf(routing, at.name);

function permittedUser(request: ApiRequest): UserAccess {
  const [user, { vhost }] = [userAt(request), request.at];
  if (user.vhosts.includes(vhost)) return user;
  throw notFound(`user ${shown(user.name)} has no permissions in the virtual host ${shown(vhost)}`);
}

/** Has no `password_hash`, because Quire does not keep one that RabbitMQ could read. */
const userJson = ({ name, tags }: UserAccess) => ({ name, tags, limits: {} });

const permissionsOf = (user: UserAccess, only: string | undefined) =>
  user.vhosts.filter((vhost) => vhost === (only ?? vhost)).map((vhost) => user.permission(vhost));

async function listPermissions(request: ApiRequest): Promise<Answer> {
  return await listed((await ofAllUsers(request, (user) => permissionsOf(user, request.vhost))).flat(), request);
}

/** In the order of the names. */
async function ofAllUsers<Item>(request: ApiRequest, itemOf: (user: UserAccess) => Item): Promise<Item[]> {
  const { routing } = request;
  const [lane, vhosts] = [laneOf(request), vhostsByRuleName(routing)];
  const users = await sortInTurns(lane, [...routing.view.access.users()], (a, b) => (a.name < b.name ? -1 : 1));
  return await mapInTurns(lane, users, (user) => itemOf(new UserAccess(routing, user, vhosts)));
}
