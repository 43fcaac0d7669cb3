import { QuireError } from "../../base/errors.ts";
import { ifGiven } from "../../base/if-given.ts";
import { lifetimeMsOf } from "../access/access-options.ts";
import { formatValidity } from "../access/access-output.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions, withQuire } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson, printMessage } from "../output/print.ts";

export const tokenCreateCommand = command({
  usage: "token create",
  summary: "Create an API token, which has the rights of its user, and print it",
  options: {
    user: { type: "string", requiresArg: true, describe: "The user of the token. Default: you" },
    description: { type: "string", requiresArg: true, describe: "What the token is for" },
    lifetime: {
      type: "string",
      requiresArg: true,
      describe: "How long the token is valid, such as 90d. Default: until it is deleted",
    },
    "access-key": {
      type: "boolean",
      describe: "Create an access key for RocketMQ clients, and print it with its secret",
    },
    ...jsonOption,
    ...connectionOptions,
  },
  examples: [
    [
      'QUIRE_TOKEN=$($0 token create --user billing --description "invoice service")',
      "standard output has only the token",
    ],
    ["$0 token create --user billing --access-key", "prints the access key, a space and the secret"],
  ],
  async run(args) {
    // An empty text is usually an unset shell variable, and the token would have the rights of the caller.
    if (args.user === "")
      throw new QuireError("INVALID_FIELD", "--user is empty; name a user, or leave it out for a token of your own");
    const options = {
      ...ifGiven("user", args.user),
      ...ifGiven("description", args.description),
      ...ifGiven("lifetimeMs", lifetimeMsOf(args.lifetime)),
    };
    const token = await withQuire(args, (quire) =>
      quire.security.createToken({ ...options, ...ifGiven("accessKey", args["access-key"]) }).catch(rethrowWithRemedy),
    );
    if (args.json) return printJson({ ...token, secret: token.secret });
    if (token.accessKey) {
      printMessage(
        `This access key is ${formatValidity(token.expiresMs)}. Its secret follows it, and cannot be shown again.`,
      );
      return print(`${token.id} ${token.secret}`);
    }
    printMessage(
      `Token ${token.id} is ${formatValidity(token.expiresMs)}. Keep it now, because it cannot be shown again.`,
    );
    print(token.secret);
  },
});

/** After `quire login`, commands use a token. A token cannot create another one, which would outlive its revocation. */
function rethrowWithRemedy(thrown: unknown): never {
  if (!(thrown instanceof QuireError) || thrown.reason !== "PERMISSION_DENIED") throw thrown;
  const remedy =
    "users can create their own tokens with a password or a certificate, but not with a token; " +
    "set QUIRE_PASSWORD for this command";
  throw new QuireError(thrown.reason, `${thrown.message}\n${remedy}`, { details: thrown.details, cause: thrown });
}
