import type { PasswordVerifiers } from "../../cluster/access-info.js";
import { keyDerivations } from "./key-derivations.js";
import { isSameSecret } from "./same-secret.js";
import { deriveVerifier, newParameters, parametersOf } from "./scram.js";
import { sourceOf } from "./source-of.js";

export interface PasswordChange {
  readonly password: string;
  /** The verifiers of the user's present password. */
  readonly present: PasswordVerifiers | undefined;
  /** Whether the present password stays valid for a while. */
  readonly isRotation: boolean;
  /** The `host:port` of the caller. */
  readonly address: string;
}

/**
 * Returns the verifiers to store for a password. They have new salts, with two exceptions. The present password keeps its verifiers, by which the metadata
 * recognizes it. A rotation keeps the salts, because SCRAM sends one salt to a client before it knows which of the two passwords the client has.
 *
 * @throws QuireError THROTTLED
 */
export function verifiersFor({ password, present, isRotation, address }: PasswordChange): Promise<PasswordVerifiers> {
  return keyDerivations.run(sourceOf(address), async () => {
    if (present !== undefined) {
      const sha256 = await deriveVerifier(password, parametersOf(present.sha256));
      if (isSameSecret(sha256, present.sha256)) return { sha256, sha512: present.sha512 };
      if (isRotation) return { sha256, sha512: await deriveVerifier(password, parametersOf(present.sha512)) };
    }
    return { sha256: await deriveVerifier(password, newParameters("sha256")), sha512: await deriveVerifier(password, newParameters("sha512")) };
  });
}
