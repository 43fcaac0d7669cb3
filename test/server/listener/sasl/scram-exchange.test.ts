import assert from "node:assert/strict";
import { test } from "node:test";
import { scramExchange } from "../../../../src/server/listener/sasl/scram-exchange.ts";
import { deriveVerifier } from "../../../../src/server/security/logins/scram.ts";

// The example of RFC 7677.
const PARAMETERS = { hash: "sha256", iterations: 4096, salt: "W22ZaJ0SNY7soEsUEjb6gQ==" } as const;
const SERVER_NONCE = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
const FIRST = "n,,n=user,r=rOprNGfwEbeRWgbNEkqO";
const FINAL = `c=biws,r=rOprNGfwEbeRWgbNEkqO${SERVER_NONCE},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=`;

const begin = (nonce = SERVER_NONCE) =>
  scramExchange(
    "sha256",
    async () => PARAMETERS,
    () => nonce,
  );

test("the proof in the example of the standard fits only its password, and gets the signature of the example", async () => {
  const exchange = begin();
  assert.deepEqual(await exchange(FIRST), {
    challenge: `r=rOprNGfwEbeRWgbNEkqO${SERVER_NONCE},s=${PARAMETERS.salt},i=4096`,
  });
  const step = await exchange(FINAL);
  assert.ok("credentials" in step && "proves" in step.credentials);
  assert.equal(step.credentials.proves(await deriveVerifier("pen", PARAMETERS)), false);
  assert.equal(step.credentials.proves(""), false);
  assert.equal(step.credentials.proves(await deriveVerifier("pencil", PARAMETERS)), true);
  assert.equal(step.success?.(), "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
});

test("the messages of an earlier login are refused", async () => {
  const exchange = begin("another");
  await exchange(FIRST);
  await assert.rejects(async () => await exchange(FINAL), /belongs to another login/);
});

test("channel binding, another identity and malformed messages are refused", async () => {
  for (const first of ["p=tls-unique,,n=user,r=a", "n,a=admin,n=user,r=a", "n,,n=user", ""]) {
    await assert.rejects(async () => await begin()(first), { reason: "CREDENTIALS_REFUSED" });
  }
});

test("a client that has named itself as the authorization id may repeat the plain header, but no other", async () => {
  const exchange = begin();
  await exchange(FIRST.replace("n,,", "n,a=user,"));
  assert.ok("credentials" in (await exchange(FINAL)));
  await assert.rejects(async () => await exchange(FINAL.replace("biws", btoa("n,a=admin,"))), {
    reason: "CREDENTIALS_REFUSED",
  });
});
