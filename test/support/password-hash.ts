import { createHash } from "node:crypto";

export function passwordHash(password: string, hash = "sha256"): string {
  const salt = Buffer.from([1, 2, 3, 4]);
  return Buffer.concat([salt, createHash(hash).update(salt).update(password).digest()]).toString("base64");
}
