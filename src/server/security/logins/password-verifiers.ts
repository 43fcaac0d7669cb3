import type { PasswordVerifiers, StoredPassword } from "../../../core/cluster/access-info.ts";
import { keyDerivations } from "./key-derivations.ts";
import { isSameSecret } from "./same-secret.ts";
import { deriveVerifier, newParameters, parametersOf } from "./scram.ts";
import { sourceOf } from "./source-of.ts";

export interface PasswordChange {
  readonly password: string;
  /** The verifiers of the user's present password. */
  readonly present: Omit<StoredPassword, "id"> | undefined;
  /** Whether the present password stays valid for a while. */
  readonly isRotation: boolean;
  /** The `host:port` of the caller. */
  readonly address: string;
}

/**
 * Returns the verifiers to store for a password. They have new salts, with two exceptions. The present password keeps
 * its verifiers, by which the metadata recognizes it. A rotation keeps the salts, because SCRAM sends one salt to a
 * client before it knows which of the two passwords the client has.
 *
 * @throws QuireError THROTTLED
 */
export function verifiersFor({ password, present, isRotation, address }: PasswordChange): Promise<PasswordVerifiers> {
  return keyDerivations.run(sourceOf(address), async () => {
    const derive = (hash: keyof PasswordVerifiers, saltedLike?: string): Promise<string> =>
      deriveVerifier(password, saltedLike === undefined ? newParameters(hash) : parametersOf(saltedLike));
    if (present !== undefined) {
      const sha256 = await derive("sha256", present.sha256);
      const isSame = present.isSeparate !== true && isSameSecret(sha256, present.sha256 ?? "");
      if (isSame && present.sha512 !== undefined) return { sha256, sha512: present.sha512 };
      if (isRotation) return { sha256, sha512: await derive("sha512", present.sha512) };
    }
    return { sha256: await derive("sha256"), sha512: await derive("sha512") };
  });
}
