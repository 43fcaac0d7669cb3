/** The requests for users, tokens, rules and quotas. Names are in the body, because `..` is a valid one. */
import { type AccessRule, OPERATIONS, RESOURCES } from "../../base/access/access.ts";
import { accessLimits } from "../../base/limits.ts";
import type { CreatedToken, Quire } from "../../client/index.ts";
import { HttpError } from "./api-error.ts";
import { type Fields, given } from "./fields.ts";
import { listRoute } from "./list-route.ts";
import type { ListedToken, ListedUser } from "./messages.ts";
import { changeRoute, type Route } from "./routes.ts";

const QUOTA_LIMITS = [
  "bytesInPerSecond",
  "bytesOutPerSecond",
  "recordsInPerSecond",
  "recordsOutPerSecond",
  "requestsPerSecond",
  "connections",
];

const listUsers = async (quire: Quire): Promise<ListedUser[]> =>
  (await quire.security.users()).map((user) => ({ ...user, tokens: user.tokens.length }));

const listTokens = async (quire: Quire): Promise<ListedToken[]> =>
  (await quire.security.users()).flatMap(({ name, tokens }) => tokens.map((token) => ({ ...token, user: name })));

const rolesOf = (fields: Fields): string[] | undefined =>
  fields
    .list("roles", accessLimits.rolesPerUser)
    ?.map((role) => (typeof role === "string" ? role : fields.refuse("roles", "use a list of names")));

const rulesOf = (fields: Fields, name: string): AccessRule[] =>
  (
    fields.objects(name, accessLimits.rulesPerRequest, ["principal", "deny", "operation", "resource", "name"]) ?? []
  ).map((rule) => ({
    principal: rule.requiredText("principal"),
    deny: rule.required("deny", rule.flag("deny")),
    operation: rule.required("operation", rule.oneOf("operation", [...OPERATIONS, "all"])),
    resource: rule.required("resource", rule.oneOf("resource", RESOURCES)),
    name: rule.requiredText("name"),
  }));

const createUser = (quire: Quire, fields: Fields) =>
  quire.security.createUser(
    fields.requiredText("name"),
    given({ password: fields.text("password"), roles: rolesOf(fields) }),
  );

function updateUser(quire: Quire, fields: Fields) {
  const password = fields.isNull("password") ? null : fields.text("password");
  const keepOldPasswordMs = fields.wholeNumber("keepOldPasswordMs");
  return quire.security.updateUser(
    fields.requiredText("name"),
    given({ password, keepOldPasswordMs, roles: rolesOf(fields) }),
  );
}

async function createToken(quire: Quire, fields: Fields): Promise<CreatedToken> {
  const options = given({
    description: fields.text("description"),
    lifetimeMs: fields.wholeNumber("lifetimeMs"),
    accessKey: fields.flag("accessKey"),
  });
  const token = await quire.security.createToken({ user: fields.requiredText("user"), ...options });
  // The secret is not enumerable.
  return { ...token, secret: token.secret };
}

async function setQuota(quire: Quire, fields: Fields): Promise<void> {
  const user = fields.requiredText("user");
  const clientId = fields.requiredText("clientId");
  if (
    fields.flag("isNew") &&
    (await quire.security.quotas()).some((quota) => quota.user === user && quota.clientId === clientId)
  ) {
    throw new HttpError(409, "this user and client id have a quota already; change it in the list");
  }
  await quire.security.setQuota({
    user,
    clientId,
    ...Object.fromEntries(QUOTA_LIMITS.map((name) => [name, fields.wholeNumber(name) ?? 0])),
  });
}

const hasPassword = (body: unknown): boolean =>
  typeof body === "object" && body !== null && "password" in body && body.password !== null;

export const accessRoutes: readonly Route[] = [
  listRoute("/users", listUsers, ({ name, roles }) => [name, ...roles]),
  { ...changeRoute("/users", ["name", "password", "roles"], createUser), carriesSecret: hasPassword },
  {
    ...changeRoute("/users/update", ["name", "password", "keepOldPasswordMs", "roles"], updateUser),
    carriesSecret: hasPassword,
  },
  changeRoute("/users/delete", ["name"], (quire, fields) => quire.security.deleteUser(fields.requiredText("name"))),
  listRoute("/tokens", listTokens, ({ id, user, description }) => [id, user, description]),
  {
    ...changeRoute("/tokens", ["user", "description", "lifetimeMs", "accessKey"], createToken),
    carriesSecret: () => true,
  },
  changeRoute("/tokens/delete", ["user", "id"], (quire, fields) =>
    quire.security.deleteToken(fields.requiredText("id"), { user: fields.requiredText("user") }),
  ),
  listRoute(
    "/rules",
    (quire) => quire.security.rules(),
    ({ principal, resource, name }) => [principal, `${resource} ${name}`],
  ),
  changeRoute("/rules", ["add", "remove"], (quire, fields) =>
    quire.security.changeRules({ add: rulesOf(fields, "add"), remove: rulesOf(fields, "remove") }),
  ),
  listRoute(
    "/quotas",
    (quire) => quire.security.quotas(),
    ({ user, clientId }) => [user, clientId],
  ),
  changeRoute("/quotas", ["user", "clientId", "isNew", ...QUOTA_LIMITS], setQuota),
];
