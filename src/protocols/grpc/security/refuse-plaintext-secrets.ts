import { QuireError } from "../../../base/errors.js";
import type { SetUserRequest } from "../../../wire/messages/security-messages.js";
import { securityService } from "../../../wire/services.js";
import type { ActiveCall } from "../active-call.js";
import type { CallStep } from "../call-pipeline.js";

/** Refuses to set a password or to create a token on a connection without TLS. The step applies in every `auth.mode`, because users are created before logins. */
export const refusePlaintextSecrets: CallStep = (call) => {
  if (carriesSecret(call) && !call.connection.isEncrypted) throw encryptionRequired();
};

const carriesSecret = ({ method, request }: ActiveCall): boolean =>
  method === securityService.CreateToken.path || (method === securityService.SetUser.path && Boolean((request as SetUserRequest).password));

export const encryptionRequired = (): QuireError =>
  new QuireError(
    "ENCRYPTION_REQUIRED",
    "this broker accepts and creates passwords and tokens only on connections with TLS; connect with TLS, or set auth.allowPlaintext on the brokers",
  );
