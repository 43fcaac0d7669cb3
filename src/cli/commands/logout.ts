import { QuireError, toQuireError } from "../../base/errors.ts";
import { changeProfile, readProfile } from "../access/profile.ts";
import { revokeStoredToken } from "../access/revoke-stored-token.ts";
import { command } from "../command-line/command.ts";
import { connectionOptions } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { print, printJson } from "../output/print.ts";

export const logoutCommand = command({
  usage: "logout",
  summary: "Revoke the token of a profile, and remove it from the profile",
  options: {
    profile: {
      ...connectionOptions.profile,
      describe: "Name or path of the profile. Default: QUIRE_PROFILE, otherwise default",
    },
    local: { type: "boolean", default: false, describe: "Only remove the token from the profile; it stays valid" },
    ...jsonOption,
    timeout: connectionOptions.timeout,
  },
  examples: [["$0 logout --profile staging", "the profile keeps its brokers and TLS settings for the next login"]],
  async run(args) {
    const profile = await readProfile(args.profile);
    if (profile.settings === undefined && profile.isChosen)
      throw new QuireError("INVALID_SETTING", `there is no profile ${profile.name} (${profile.path})`);
    const removed = profile.settings?.token !== undefined;
    const revoked = removed && !args.local && (await revokeStoredToken(profile, args.timeout).catch(rethrowWithRemedy));
    if (removed) await changeProfile(profile, { token: undefined });
    if (args.json) return printJson({ profile: profile.path, removed, revoked });
    if (!removed) print(`Profile ${profile.name} has no token.`);
    else if (revoked) print(`Logged out. The token of profile ${profile.name} is revoked.`);
    else
      print(
        `Logged out. The token of profile ${profile.name} is ` +
          `removed${args.local ? ", but not revoked" : "; it was no longer valid"}.`,
      );
    if (profile.settings?.certFile !== undefined) print("The profile still logs in with its certificate.");
  },
});

function rethrowWithRemedy(thrown: unknown): never {
  const { reason, message, details } = toQuireError(thrown);
  throw new QuireError(reason, `${message}\nthe token stays in the profile; try again, or remove it with --local`, {
    details,
    cause: thrown,
  });
}
