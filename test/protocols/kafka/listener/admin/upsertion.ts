import { pbkdf2Sync, randomBytes } from "node:crypto";

/** Returns what a Kafka client sends for a password. @param mechanism 1 for SCRAM-SHA-256, 2 for SCRAM-SHA-512 */
export function upsertion(name: string, mechanism: 1 | 2, password: string) {
  const [salt, iterations] = [randomBytes(20), 4_096];
  return {
    name,
    mechanism,
    iterations,
    salt,
    saltedPassword: pbkdf2Sync(password, salt, iterations, 32 * mechanism, `sha${256 * mechanism}`),
  };
}
