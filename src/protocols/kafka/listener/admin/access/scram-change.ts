/** Decides what Kafka's alterations of SCRAM credentials change in a user. */
import { isStoredName, STORED_NAMES } from "../../../../../base/access/access-names.ts";
import type { SetUser, StoredPassword } from "../../../../../core/cluster/access-info.ts";
import { type ScramParameters, verifierOf } from "../../../../../server/security/logins/scram.ts";
import type {
  ScramCredentialDeletion,
  ScramCredentialUpsertion,
} from "../../../protocol/generated/alter-user-scram-credentials.ts";
import { refuse, shown } from "../refusal.ts";

export const MECHANISMS = [
  { mechanism: 1, hash: "sha256" },
  { mechanism: 2, hash: "sha512" },
] as const;

/** Kafka's bounds. The upper one also bounds the work of a login with PLAIN or gRPC. */
const ITERATIONS = { min: 4_096, max: 16_384 };
const SALT_BYTES_MAX = 128;

export type Alteration = ScramCredentialDeletion | ScramCredentialUpsertion;

/** @param alterations all that a request has for the user @throws QuireError for the first invalid alteration */
export function verifiersOf(
  user: string,
  alterations: readonly Alteration[],
  present: StoredPassword | undefined,
): NonNullable<SetUser["verifiers"]> {
  if (!isStoredName(user)) {
    refuse("UNACCEPTABLE_CREDENTIAL", `the user name is ${shown(user)}; use ${STORED_NAMES}`, "INVALID_NAME");
  }
  const verifiers: { [Hash in ScramParameters["hash"]]?: string | null } = {};
  for (const alteration of alterations) {
    const known =
      MECHANISMS.find(({ mechanism }) => mechanism === alteration.mechanism) ??
      refuse(
        "UNSUPPORTED_SASL_MECHANISM",
        `the mechanism is ${alteration.mechanism}; use 1 (SCRAM-SHA-256) or 2 (SCRAM-SHA-512)`,
      );
    const { hash } = known;
    if (hash in verifiers)
      refuse("DUPLICATE_RESOURCE", `the request changes a credential of user ${user} more than once; change it once`);
    const isUpsertion = "saltedPassword" in alteration;
    if (!isUpsertion && present?.[hash] === undefined)
      refuse("RESOURCE_NOT_FOUND", `user ${user} has no credential for this mechanism`, "USER_NOT_FOUND");
    verifiers[hash] = isUpsertion ? newVerifier(alteration, known) : null;
  }
  return verifiers;
}

function newVerifier(
  { iterations, salt, saltedPassword }: ScramCredentialUpsertion,
  { hash }: (typeof MECHANISMS)[number],
): string {
  const unacceptable = (message: string): never => refuse("UNACCEPTABLE_CREDENTIAL", message);
  const { min, max } = ITERATIONS;
  if (iterations < min || iterations > max)
    unacceptable(`the credential has ${iterations} iterations; use ${min} to ${max}`);
  if (salt.length === 0 || salt.length > SALT_BYTES_MAX)
    unacceptable(`the salt has ${salt.length} bytes; use 1 to ${SALT_BYTES_MAX}`);
  // Kafka accepts any length. Anyone could prove an empty one.
  if (saltedPassword.length === 0)
    unacceptable("the salted password is empty; send the result of PBKDF2 for the password and the salt");
  return verifierOf(saltedPassword, { hash, iterations, salt: salt.toString("base64") });
}
