import assert from "node:assert/strict";
import { createHash, createHmac } from "node:crypto";
import { test } from "node:test";
import { verifiersFor } from "../../../../src/server/security/logins/password-verifiers.ts";
import { deriveVerifier, parametersOf } from "../../../../src/server/security/logins/scram.ts";

test("a verifier checks the client's proof and makes the server's signature of the example in RFC 7677", async () => {
  const salt = "W22ZaJ0SNY7soEsUEjb6gQ==";
  const nonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
  const messages = `n=user,r=rOprNGfwEbeRWgbNEkqO,r=${nonce},s=${salt},i=4096,c=biws,r=${nonce}`;
  const proof = Buffer.from("dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=", "base64");

  const [name, parameters, keys = ""] = (
    await deriveVerifier("pencil", { hash: "sha256", iterations: 4096, salt })
  ).split("$");

  assert.deepEqual([name, parameters], ["SCRAM-SHA-256", `4096:${salt}`]);
  const [storedKey = "", serverKey = ""] = keys.split(":");
  const sign = (key: string): Buffer => createHmac("sha256", Buffer.from(key, "base64")).update(messages).digest();
  const clientKey = sign(storedKey).map((byte, at) => byte ^ (proof[at] ?? 0));
  assert.equal(createHash("sha256").update(clientKey).digest("base64"), storedKey);
  assert.equal(sign(serverKey).toString("base64"), "6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
});

test("a password gets both verifiers with new salts, unless it is the present one or rotates it", async () => {
  const change = { password: "first secret", present: undefined, isRotation: false, address: "" };
  const present = await verifiersFor(change);
  const saltsOf = ({ sha256, sha512 }: typeof present): string[] => [
    parametersOf(sha256).salt,
    parametersOf(sha512).salt,
  ];
  assert.match(present.sha256, /^SCRAM-SHA-256\$16384:.{24}\$.{44}:.{44}$/);
  assert.match(present.sha512, /^SCRAM-SHA-512\$16384:.{24}\$.{88}:.{88}$/);
  assert.deepEqual(await verifiersFor({ ...change, present }), present);

  const rotated = await verifiersFor({ ...change, present, password: "second secret", isRotation: true });
  assert.deepEqual(saltsOf(rotated), saltsOf(present));
  assert.equal(rotated.sha512, await deriveVerifier("second secret", parametersOf(present.sha512)));
  const replaced = await verifiersFor({ ...change, present, password: "second secret" });
  assert.equal(new Set([...saltsOf(present), ...saltsOf(replaced)]).size, 4);
});
