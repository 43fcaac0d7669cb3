import assert from "node:assert/strict";
import { test } from "node:test";
import { resolve } from "../../../src/node/settings.ts";
import { exposureOf } from "../../../src/server/config/exposure.ts";
import type { Config } from "../../../src/server/config/settings.ts";

const configOf = (content: object): Config => resolve({ file: { name: "quire.yaml", content } }).config;
const tls = { certFile: "broker.crt", keyFile: "broker.key", caFile: "ca.crt" };
const auth = { mode: "required" };
const security = { required: true };

test("settings of security that cannot work are refused with a remedy", () => {
  const claims: readonly (readonly [object, RegExp])[] = [
    [{ tls: { certFile: "a" } }, /also set tls.keyFile and tls.caFile$/],
    [{ tls: { ...tls, certFile: "" } }, /also set tls.certFile$/],
    [{ tls: { clientCaFile: "a" } }, /tls.clientCaFile is set, but .*; set tls.certFile/],
    [{ tls: { mode: "require" } }, /tls.mode is require, but this broker has no certificate; set tls.certFile/],
    [{ tls: { deviceCaFiles: "sensors=a" } }, /tls.deviceCaFiles is set, but .*; set tls.certFile/],
    [{ tls: { ...tls, deviceCaFiles: "a.crt" } }, /is not fleet=file/],
    [
      { auth: { administrators: "device:sensors:s1" } },
      /the authority of a fleet could issue an administrator's certificate/,
    ],
    [{ auth }, /auth.mode is required, but nobody can log in.*auth.allowPlaintext/],
    [{ auth: { mode: "optional" } }, /auth.mode is optional, but nobody can log in/],
    [{ jwt: { issuer: "https://login.example" } }, /set jwt.audience/],
    [{ jwt: { audience: "quire" } }, /jwt.audience is set, but no JWT is accepted without jwt.issuer/],
    [{ jwt: { issuer: "login.example", audience: "quire" } }, /jwt.issuer is "login.example", which is not a URL/],
    [{ jwt: { issuer: "http://localhost.example", audience: "quire" } }, /jwt.issuer is http:.*use https:/],
    [
      { jwt: { issuer: "https://login.example", audience: "quire", keysUrl: "http://login.example/keys" } },
      /jwt.keysUrl is http:.*use https:/,
    ],
    [
      { security },
      /security.required is true, but this broker has no certificate.*\n.*but auth.mode is off; set it to required/,
    ],
    [
      { security, auth, tls: { ...tls, mode: "prefer" } },
      /^security.required is true, but tls.mode is prefer; set it to require$/,
    ],
    [{ security, tls, auth: { mode: "optional" } }, /^security.required is true, but auth.mode is optional/],
  ];
  for (const [content, message] of claims)
    assert.throws(() => configOf(content), { reason: "INVALID_SETTING", message }, JSON.stringify(content));
});

test("settings of security that work together are accepted", () => {
  for (const content of [
    { security, tls, auth },
    { tls: { ...tls, mode: "allow" }, auth: { mode: "optional" } },
    { auth: { ...auth, allowPlaintext: true } },
    ...["https://login.example/realm", "http://127.0.0.1:8080", "http://[::1]:8080"].map((issuer) => ({
      jwt: { issuer, audience: "quire" },
    })),
  ]) {
    assert.doesNotThrow(() => configOf(content), JSON.stringify(content));
  }
});

test("a broker is exposed if any of its ports is beyond loopback, until it requires TLS and logins", () => {
  const open = { listen: "10.0.0.1:9701" };
  const claims: readonly (readonly [object, lacksTls: boolean, lacksLogins: boolean])[] = [
    [{}, false, false],
    [{ listen: "localhost:9701", peerListen: "[::1]:9801", http: { listen: "127.1.2.3:9601" } }, false, false],
    [{ http: { listen: "off" } }, false, false],
    [open, true, true],
    [{ listen: "127.0.0.1.example:9701" }, true, true],
    [{ peerListen: "[fd00::1]:9801" }, true, true],
    [{ http: { listen: "[::]:9601" } }, true, true],
    [{ ...open, tls }, false, true],
    [{ ...open, tls, auth: { mode: "optional" } }, false, true],
    [{ ...open, tls: { ...tls, mode: "prefer" }, auth }, true, false],
    [{ ...open, tls, auth }, false, false],
  ];
  for (const [content, ...expected] of claims) {
    const { lacksTls, lacksLogins } = exposureOf(configOf(content));
    assert.deepEqual([lacksTls, lacksLogins], expected, JSON.stringify(content));
  }
});
