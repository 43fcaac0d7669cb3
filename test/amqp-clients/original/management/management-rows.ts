/** The rows of the manual's list that are about the management API. */

import { isDeepStrictEqual } from "node:util";
import { fieldOf, stringOf } from "../../../../src/protocols/amqp/model/field-table.ts";
import type { Difference } from "../../../support/finder/difference.ts";
import type { Mismatch } from "../../../support/finder/mismatch.ts";
import { fieldAt } from "../field-at.ts";
import { INTERNAL_ERROR_ROW } from "../internal-error-row.ts";
import { isLeftOut } from "./left-out.ts";
import type { Model } from "./model.ts";
import { HOME, type Request, type Step } from "./step.ts";

interface Row extends Difference<Step> {
  /** Whether the step is left out, because the brokers would differ afterwards without a sign in their answers. */
  readonly excludes?: (step: Step, model: Model) => boolean;
}

type Found = Mismatch<Step>;

const routeOf = ({ step }: Found): string => (step.kind === "request" ? step.route : "");

/** The field within an object, whether that is the answer or an item of a list or a page. */
const ownField = ({ field }: Found): string => /^json\.(?:items\.)?(.*)/.exec(field)?.[1] ?? "";

const reasonOf = (answer: unknown): string => JSON.stringify(fieldAt(answer, "json", "reason")) ?? "";

/** Whether the answers have such statuses, and the mismatch is a part of the response. The census must still agree. */
const hasStatuses = ({ field, answers }: Found, original: RegExp, quire: RegExp): boolean =>
  /^(status|headers|json)/.test(field) &&
  original.test(String(fieldAt(answers.original, "status"))) &&
  quire.test(String(fieldAt(answers.quire, "status")));

const SUCCESS = /^2/;

/** RabbitMQ's reasons for refusing what Quire accepts. */
const LOOSE_ARGUMENT = [
  /(invalid|inequivalent) arg 'x-(queue-(mode|version|leader-locator)|stream-filter|max-in-memory)/,
  /(invalid|inequivalent) arg 'x-dead-letter-strategy/,
];
const LOOSE_INPUT = [
  /not_boolean",null|null_not_allowed|invalid exchange type .null.|not_int|not_base64/,
  /key_missing,(encoding|properties)|tags_not_present|not recognised/,
];

const isRefusedFor = (reasons: readonly RegExp[], { answers }: Found): boolean =>
  reasons.some((reason) => reason.test(reasonOf(answers.original)));

export const MANAGEMENT_ROWS: readonly Row[] = [
  INTERNAL_ERROR_ROW,
  {
    area: "API: errors",
    inQuire:
      "`reason` is always a text, and `error` is the same for every 400 or 404. A missing user, virtual host, queue or " +
      "exchange in the path gives 404, where RabbitMQ also answers 400 or a list. An invalid request gives " +
      "4xx, where RabbitMQ can fail with 500, and a forbidden publish or virtual host gives 401. Of two faults in a " +
      "request, either may be reported.",
    reason: "The status tells a script what is wrong.",
    covers(found) {
      const { field, original, quire, answers } = found;
      const names = `${original} and ${quire}`;
      return (
        (field === "json.reason" && original !== undefined && typeof quire === "string") ||
        (field === "json.error" &&
          /^(not_found and Object Not Found|(invalid_pag|page_out)\w+ and bad_request)$/.test(names)) ||
        (hasStatuses(found, /400/, /404/) && /(vhost|user)_not_found|no_such_user/.test(reasonOf(answers.original))) ||
        (routeOf(found).includes("bindings") &&
          hasStatuses(found, /200/, /404/) &&
          hasOnlyDefaultBinding(fieldAt(answers.original, "json"))) ||
        (hasStatuses(found, /405/, /405/) && /^(json|headers\.contentType)$/.test(field)) ||
        (field === "headers.authenticate" && quire === "Basic" && fieldAt(found.step, "auth") !== undefined) ||
        (hasStatuses(found, /400/, /401/) && reasonOf(answers.original).includes("403 ACCESS_REFUSED")) ||
        (hasStatuses(found, /40[14]/, /400/) && /must be|not (a )?JSON/.test(reasonOf(answers.quire))) ||
        (hasStatuses(found, /404/, /401/) && reasonOf(answers.quire).includes("may not describe vhost")) ||
        hasStatuses(found, /500/, /^4/)
      );
    },
  },
  {
    area: "API: lenient input",
    inQuire:
      "Some input that RabbitMQ refuses is accepted: `null` for a default, numbers in quotes, a missing `encoding`, " +
      "`properties` or `tags`, unknown policy keys, and the deletion of missing topic " +
      "permissions. A key without an effect and invalid base64 cause a warning in the log.",
    reason: "Earlier releases accept it.",
    diverges: true,
    covers: (found) =>
      hasStatuses(found, /500/, SUCCESS) ||
      (routeOf(found).startsWith("DELETE topic-permissions") && hasStatuses(found, /404/, /204/)) ||
      (hasStatuses(found, /400/, SUCCESS) && isRefusedFor(LOOSE_INPUT, found)),
  },
  {
    area: "Arguments",
    inQuire:
      "Arguments without an effect, such as `x-queue-mode`, may have any value for any type of queue. A second " +
      "declaration may differ in them, and in `x-queue-leader-locator` and `x-dead-letter-strategy`.",
    reason: "Earlier releases accept it.",
    diverges: true,
    covers: (found) => isRefusedFor(LOOSE_ARGUMENT, found) && reasonOf(found.answers.quire) === "",
  },
  {
    area: "API: defaults",
    inQuire: "A queue or exchange is durable unless the body says otherwise. RabbitMQ's default is `false`.",
    reason: "Earlier releases have this default, and both kinds survive a restart.",
    excludes: (step) =>
      step.kind === "request" &&
      /^PUT (queues|exchanges)/.test(step.route) &&
      isAccepted(step.body) &&
      fieldAt(step.body, "durable") === undefined,
  },
  {
    area: "API: virtual hosts",
    inQuire: "A PUT keeps the description, tags and default queue type that it does not name. RabbitMQ resets them.",
    reason: "A script that only ensures the virtual host does not change the type of new queues.",
    excludes: (step, model) =>
      step.kind === "request" &&
      step.route === "PUT vhosts/:vhost" &&
      model.made(step.route).some(({ at }) => at[0] === step.at[0]) &&
      ["description", "tags", "default_queue_type"].some((field) => (fieldAt(step.body, field) ?? null) === null),
  },
  {
    area: "API: virtual hosts",
    inQuire: "An unknown default queue type is ignored with a warning.",
    reason: "RabbitMQ stores it, and then fails on each declaration without a type.",
    excludes: (step) =>
      step.kind === "request" &&
      step.route === "PUT vhosts/:vhost" &&
      !/^(classic|quorum|stream)$/.test(String(fieldAt(step.body, "default_queue_type") ?? "classic")),
  },
  {
    area: "API: passwords",
    inQuire:
      "A PUT of a user without `password` and `password_hash` keeps the password. RabbitMQ removes it. " +
      'To remove it, send `"password_hash": ""`.',
    reason: "Scripts for earlier releases change tags in this way, and would lock their users out.",
    excludes: (step, model) =>
      step.kind === "request" &&
      step.route === "PUT users/:user" &&
      model.made(step.route).some(({ at }) => at[0] === step.at[0]) &&
      (fieldAt(step.body, "password") ?? fieldAt(step.body, "password_hash") ?? null) === null,
  },
  {
    area: "API: exclusive queues",
    inQuire: "The API can delete the exclusive queue of a client.",
    reason: "An operator can remove a queue without closing the whole connection.",
    diverges: true,
    covers: (found) =>
      routeOf(found) === "DELETE queues/:vhost/:name" &&
      hasStatuses(found, /400/, /204/) &&
      isRefusedFor([/cannot obtain exclusive access/], found),
  },
  {
    area: "API: names",
    inQuire: "A name of more than 255 bytes is refused.",
    reason: "No AMQP client could use the object.",
    diverges: true,
    covers: (found) =>
      hasStatuses(found, /201/, /400/) &&
      found.step.kind === "request" &&
      found.step.at.some(({ length }) => length > 255),
  },
  {
    area: "API: users",
    inQuire:
      "A PUT answers with `warnings`, and 200 instead of 204, if a tag or an expression does not carry over as a " +
      "whole. Exported definitions have no users and permissions.",
    reason: "Quire has rules instead of tags and expressions, and keeps no hash that RabbitMQ could read.",
    covers: (found) =>
      (hasStatuses(found, SUCCESS, SUCCESS) && fieldAt(found.answers.quire, "json", "warnings") !== undefined) ||
      (routeOf(found) === "GET definitions" &&
        /^json\.(users|permissions)$/.test(found.field) &&
        isDeepStrictEqual(found.quire, [])),
  },
  {
    area: "API: users",
    inQuire: "A user needs no tag for the API. Its rules decide each request.",
    reason: "The user could do the same through AMQP or Quire's own API.",
    diverges: true,
    covers: (found) =>
      !routeOf(found).includes("users") &&
      hasStatuses(found, /401/, /^(?!401)/) &&
      reasonOf(found.answers.original).includes("Not management user"),
  },
  {
    area: "API: users",
    inQuire: "An administrator can connect to a virtual host without permissions in it, but cannot use its objects.",
    reason: "The rule that shows a virtual host also admits connections.",
    excludes(step, model) {
      if (step.kind !== "visit") return false;
      const isOfUser = ({ at }: Request): boolean => step.auth.startsWith(`${at.at(-1)}:`);
      const tags = fieldAt(model.made("PUT users/:user").find(isOfUser), "body", "tags");
      const permissions = model.made("PUT permissions/:vhost/:user").filter(isOfUser);
      return String(tags).includes("administrator") && !permissions.some(({ at }) => at[0] === step.vhost);
    },
  },
  {
    area: "API: users",
    inQuire: "The tag `monitoring` shows only the virtual hosts in which the user has permissions.",
    reason: "It grants no more than `management`. Use `quire rule allow` for the rest.",
    covers: (found) =>
      routeOf(found) === "GET vhosts" &&
      found.field === "json" &&
      fieldAt(found.step, "auth") !== undefined &&
      Number(fieldAt(found.original, "length")) > Number(fieldAt(found.quire, "length")),
  },
  {
    area: "API: fields",
    inQuire:
      "Fields about Erlang, memory, storage, certificates and sockets are left out, as are `null` values, password " +
      "hashes, a queue's `consumer_details` and members, and `user_who_performed_action`. " +
      "The repository lists them in `test/amqp-clients/original/management/left-out.ts`. " +
      "An empty object is `{}`, not `[]`, a void header is `null`, and a limit of -1 is not listed. " +
      "A space in a `properties_key` is `%20`, not `+`. " +
      "A decimal header has its value, where RabbitMQ shows the scale before the digits.",
    reason: "Quire reports no value that it does not know.",
    covers(found) {
      const { field, original, quire } = found;
      if (/\.(properties|effective_policy_definition)$/.test(field))
        return isDeepStrictEqual([original ?? [], quire], [[], {}]);
      if (field.startsWith("json.properties.headers.") && original === "undefined") return quire === null;
      if (field.startsWith("json.properties.headers.") && original === 2.12345) return quire === 123.45;
      if (field === "json.product_name") return quire === "Quire";
      if (field === "json.protocols") return String(original).replace("clustering,", "") === String(quire);
      if (field === "json.global_prefetch_count") return original === undefined && quire === 0;
      return (
        quire === undefined &&
        ownField(found) !== "" &&
        (original === null || isLeftOut(routeOf(found), ownField(found)))
      );
    },
  },
  {
    area: "API: definitions",
    inQuire: "An exported virtual host has only the details that were set, both in `metadata` and beside it.",
    reason: "An import into RabbitMQ or Quire gives the same virtual host.",
    covers: ({ field, original, quire }) =>
      /^json\.vhosts\.(metadata|description|tags|default_queue_type)/.test(field) &&
      (original === undefined || (quire === undefined && isDefault(original))),
  },
  {
    area: "API: bindings",
    inQuire: "The `Location` of a new binding has `%20` for a space in its key, where RabbitMQ has `+`.",
    reason: "It equals the binding's `properties_key`. Both forms find the binding.",
    covers: ({ field, original, quire }) =>
      field === "headers.location" && String(original).replaceAll("%2B", "%2520") === quire,
  },
  {
    area: "API: headers",
    inQuire: "An integer beyond 2^53 in the headers of a message is a text.",
    reason: "Most JSON parsers would round a number.",
    covers: ({ field, original, quire }) =>
      field.startsWith("json.properties.headers") && !Number.isSafeInteger(original) && Number(quire) === original,
  },
  {
    area: "API: odd input",
    inQuire:
      "A description that is no text, and a get of no message from another connection's exclusive queue, give 400. A " +
      "routing key of `null` is empty, and not the text `null`.",
    reason: "RabbitMQ does not check these.",
    diverges: true,
    covers: (found) =>
      (hasStatuses(found, SUCCESS, /400/) && /description is .* must be a text/.test(reasonOf(found.answers.quire))) ||
      (hasStatuses(found, /200/, /400/) && fieldAt(found.step, "body", "count") === 0) ||
      (found.field === "headers.location" && fieldAt(found.step, "body", "routing_key") === null),
  },
  {
    area: "Streams",
    inQuire: "A message without a delivery mode arrives without one. RabbitMQ adds the mode 1.",
    reason: "Properties arrive as they were sent.",
    covers: ({ step, field, original, quire }) =>
      step.kind === "operation" && field === "pushed.properties.deliveryMode" && original === 1 && quire === undefined,
  },
  {
    area: "API: limits",
    inQuire: "Deleting a limit of an unknown name gives 400 instead of 204.",
    reason: "The name is probably misspelled, and the limit would stay.",
    covers: (found) => /^DELETE \w+-limits/.test(routeOf(found)) && hasStatuses(found, /204/, /400/),
  },
  {
    area: "API: arguments",
    inQuire: "A classic queue shows the arguments that were declared. RabbitMQ adds `x-queue-type`.",
    reason: "Tools that compare the arguments with their files see no drift.",
    covers: ({ field, original, quire }) =>
      field.endsWith("arguments.x-queue-type") && original === "classic" && quire === undefined,
  },
  {
    area: "API: statistics",
    inQuire:
      "`message_stats` has [fewer numbers](docs/reference/amqp.md#management-api), and is absent for exchanges and " +
      "channels. Counts appear before the first message, and for a single queue also with `disable_stats`. Lists and " +
      "sums have no counts for streams, and every consumer is `active`.",
    reason: "The numbers come from the replicated state of the queues, not from events of channels.",
    excludes: (step, { queues }) =>
      step.kind === "request" && /^GET vhosts(\/:vhost)?$/.test(step.route) && [...queues.values()].includes("stream"),
    covers(found) {
      const { original, quire, parents } = found;
      const field = ownField(found);
      const isCount = /^(messages|messages_ready|messages_unacknowledged|consumers)$/.test(field);
      return (
        field.startsWith("message_stats") ||
        (isCount && fieldAt(parents.quire, "type") === "stream" && quire === undefined) ||
        (isCount && fieldAt(found.step, "query") === "disable_stats=true" && original === undefined) ||
        (isCount && routeOf(found).startsWith("GET vhosts") && original === undefined && quire === 0)
      );
    },
  },
  {
    area: "API: built-in objects",
    inQuire: "There is no user `guest`, and no exchange `amq.rabbitmq.trace`.",
    reason: "`guest` is the anonymous client, and there is no tracing.",
    covers: (found) =>
      routeOf(found) === "GET exchanges/:vhost" &&
      found.field === "json.total_count" &&
      found.original === Number(found.quire) + 1,
  },
  {
    area: "API: imports",
    inQuire: "An import changes no existing object. It answers 400 and names those that differ, and creates the rest.",
    reason: "RabbitMQ silently replaces a policy, and silently keeps a different queue.",
    diverges: true,
    covers: (found) =>
      routeOf(found).startsWith("POST definitions") &&
      hasStatuses(found, SUCCESS, /400/) &&
      JSON.stringify(fieldAt(found.answers.quire, "json", "not_imported") ?? "").includes('"conflict"'),
  },
  {
    area: "API: permissions",
    inQuire:
      "An expression must consist of [names and prefixes](docs/reference/amqp.md#users-and-permissions), and a topic " +
      "permission must allow all routing keys or none. Others are refused.",
    reason: "Permissions become the rules that all protocols share.",
    diverges: true,
    covers: (found) =>
      /^PUT (topic-)?permissions/.test(routeOf(found)) &&
      hasStatuses(found, SUCCESS, /400/) &&
      /"(0\$|\^a|7|true)"/.test(JSON.stringify(fieldAt(found.step, "body"))),
  },
  {
    area: "Streams",
    inQuire: "A consumer of another queue may have `x-stream-offset`, which is ignored with a warning.",
    reason: "Earlier releases accept it.",
    excludes: (step, { queues }) =>
      step.kind === "operation" &&
      step.method.kind === "basic.consume" &&
      queues.get(step.method.queue) !== "stream" &&
      fieldOf(step.method.arguments, "x-stream-offset") !== undefined,
  },
  {
    area: "Streams",
    inQuire: "A consumer without acknowledgements gets 540, also if it has another fault. RabbitMQ reports that first.",
    reason: "Each of the errors is true.",
    excludes: (step, { queues }) =>
      step.kind === "operation" &&
      step.method.kind === "basic.consume" &&
      step.method.noAck &&
      queues.get(step.method.queue) === "stream" &&
      step.method.arguments.length > 0,
  },
  {
    area: "Streams",
    inQuire: "The name of a stream can have 255 bytes.",
    reason: "RabbitMQ declares such a stream, but confirms no message for it.",
    excludes: (step) =>
      (declaredBy(step)?.type === "stream" && isLong(declaredBy(step)?.name)) ||
      (fieldAt(step, "body", "default_queue_type") === "stream" && isLong(fieldAt(step, "at", "0"))),
  },
  {
    area: "Consumer timeout",
    inQuire: "There is none by default. The broker logs a message that stays unacknowledged for 30 minutes.",
    reason: "A long task does not lose its channel. Set `x-consumer-timeout` or a policy if you need one.",
    covers: ({ field, original, quire }) => field === "json.consumer_timeout" && original === 1_800_000 && quire === 0,
  },
];

/** RabbitMQ lists the binding to the default exchange even for a missing queue. */
const hasOnlyDefaultBinding = (json: unknown): boolean =>
  Array.isArray(json) && json.length <= 1 && json.every((item) => fieldAt(item, "source") === "");

const isDefault = (detail: unknown): boolean =>
  typeof detail === "object" ? Object.values(Object(detail)).every(isDefault) : detail === "" || detail === "classic";

const isLong = (name: unknown): boolean => String(name).length > 200;

/** Whether a body can be read as an object. */
const isAccepted = (body: unknown): boolean => typeof body === "object" || body === "" || body === "null";

/** Returns the queue that a step declares in the client's virtual host. */
function declaredBy(step: Step): { readonly name: string; readonly type: unknown } | undefined {
  if (step.kind === "request")
    return step.route === "PUT queues/:vhost/:name" && step.at[0] === HOME
      ? { name: step.at[1] ?? "", type: fieldAt(step.body, "arguments", "x-queue-type") }
      : undefined;
  const { method } = step;
  return method.kind === "queue.declare" && !method.passive
    ? { name: method.queue, type: stringOf(fieldOf(method.arguments, "x-queue-type")) }
    : undefined;
}

/** The cases of the rows about messaging, "Queue types" and "Order", that these steps can reach. */
function meetsMessagingRow(step: Step, { queues }: Model): boolean {
  const declared = declaredBy(step);
  if (declared !== undefined) {
    const types = [queues.get(declared.name), declared.type ?? "classic"];
    return types.includes("classic") && types.includes("quorum");
  }
  if (step.kind !== "request") {
    const { method } = step;
    return method.kind === "basic.consume" && queues.get(method.queue) !== "classic" && method.exclusive;
  }
  if (queues.get(step.at[1] ?? "") !== "quorum") return false;
  if (step.route === "DELETE queues/:vhost/:name") return Boolean(step.query);
  return String(fieldAt(step.body, "ackmode")).endsWith("requeue_true") && Number(fieldAt(step.body, "count")) > 1;
}

export const isExcluded = (step: Step, model: Model): boolean =>
  meetsMessagingRow(step, model) || MANAGEMENT_ROWS.some(({ excludes }) => excludes?.(step, model));
