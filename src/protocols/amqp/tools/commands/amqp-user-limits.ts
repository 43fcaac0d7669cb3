/** The commands that show and set RabbitMQ's limits of users. */

import { QuireError } from "../../../../base/errors.ts";
import { command } from "../../../../cli/command-line/command.ts";
import { connectionOptions, withQuire } from "../../../../cli/options/connection.ts";
import { jsonOption } from "../../../../cli/options/shared-options.ts";
import { print, printJson, table } from "../../../../cli/output/print.ts";
import type { UserDescription } from "../../../../client/index.ts";
import { limitNotes, limitsOfUser } from "../../model/user-limits.ts";
import { USER_LIMITS } from "../../model/vhost-details.ts";
import { limitOption, nameArgument, parseLimit } from "./amqp-options.ts";

function show(users: readonly UserDescription[], asJson: boolean): void {
  const limited = users
    .map((user) => ({ user: user.name, limits: limitsOfUser(user) }))
    .filter(({ limits }) => Object.keys(limits).length > 0);
  const rows = limited.map(({ user, limits }) => [user, ...USER_LIMITS.map((name) => limits[name] ?? "-")]);
  if (asJson) printJson(limited);
  else print(rows.length === 0 ? "No limits." : table(["USER", "CONNECTIONS", "CHANNELS"], rows));
}

const list = command({
  usage: "amqp user-limit list",
  summary: "List the users whose AMQP connections or channels are limited",
  options: { ...jsonOption, ...connectionOptions },
  examples: [["$0 amqp user-limit list", "the limits count in the whole cluster"]],
  run: (args) => withQuire(args, async (quire) => show(await quire.security.users(), args.json)),
});

const set = command({
  usage: "amqp user-limit set <name>",
  summary: "Limit the AMQP connections or channels of a user in the whole cluster",
  positionals: nameArgument("user"),
  options: {
    "max-connections": limitOption("connections"),
    "max-channels": limitOption("channels on all connections"),
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [["$0 amqp user-limit set shop --max-channels 1000", "its other limit stays"]],
  run({ name, ...args }) {
    const given = USER_LIMITS.map((limit) => [limit, parseLimit(limit, args[limit])] as const);
    if (given.every(([, value]) => value === undefined))
      throw new QuireError("INVALID_FIELD", "nothing would change; give --max-connections or --max-channels");
    const notes = Object.entries(limitNotes(Object.fromEntries(given))).map(([key, text]) => [key, text ?? ""]);
    return withQuire(args, async (quire) => {
      show([await quire.security.updateUser(name, { notes: Object.fromEntries(notes) })], args.json);
    });
  },
});

export const amqpUserLimitCommands = [list, set];
