/** Every source of keys is a file or a server of the test. */
import assert from "node:assert/strict";
import fs from "node:fs";
import { Socket } from "node:net";
import os from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { openStore } from "../../../src/cli/backup/open-store.ts";
import { credentialsOf, RefreshedCredentials } from "../../../src/core/object-store/credentials.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { until } from "../../support/until.ts";
import { withoutCloud } from "../../support/without-cloud.ts";
import { KEY_VARIABLES, localService, type Respond } from "./local-service.ts";

const MINUTE_MS = 60_000;

/**
 * Sets the only AWS variables, and refuses connections to other hosts, in case a release of the library ignores one.
 * Returns the path for a file.
 */
function isolate(t: TestContext, variablesOf: (file: string) => Record<string, string>): string {
  const folder = fs.mkdtempSync(join(os.tmpdir(), "quire-keys-"));
  const before = { ...process.env };
  t.after(() => {
    for (const name of Object.keys(process.env)) if (!(name in before)) delete process.env[name];
    Object.assign(process.env, before);
    fs.rmSync(folder, { recursive: true });
  });
  const { connect } = Socket.prototype;
  t.mock.method(Socket.prototype, "connect", function (this: Socket, ...args: unknown[]) {
    assert.equal((args.flat()[0] as { host?: string }).host, "127.0.0.1");
    return Reflect.apply(connect, this, args);
  });
  const file = join(folder, "file");
  Object.assign(
    withoutCloud(process.env),
    { AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED: "true" },
    variablesOf(file),
  );
  return file;
}

const inAnHour = () => new Date(Date.now() + 60 * MINUTE_MS).toISOString();
const json = (id: unknown) =>
  JSON.stringify({ AccessKeyId: id, SecretAccessKey: "secret", Token: `token-${id}`, Expiration: inAnHour() });

interface Source {
  readonly variables: (url: string, file: string) => Record<string, string>;
  /** Returns the content of the file that leads to the key `id`. Default: the id. */
  readonly content?: (id: string) => string;
  readonly respond?: (file: string) => Respond;
}

const SOURCES: Readonly<Record<string, Source>> = {
  "a profile": {
    variables: (_, file) => ({ AWS_SHARED_CREDENTIALS_FILE: file, AWS_PROFILE: "quire" }),
    content: (id) => `[quire]\naws_access_key_id=${id}\naws_secret_access_key=secret\naws_session_token=token-${id}\n`,
  },
  "a web identity": {
    variables: (url, file) => ({
      AWS_ENDPOINT_URL_STS: url,
      AWS_WEB_IDENTITY_TOKEN_FILE: file,
      AWS_ROLE_ARN: "arn:aws:iam::1:role/quire",
    }),
    respond: () => (response, _, body) => {
      const form = new URLSearchParams(String(body));
      const [action, id] = [form.get("Action"), form.get("WebIdentityToken")];
      const keys = `<AccessKeyId>${id}</AccessKeyId><SecretAccessKey>secret</SecretAccessKey><SessionToken>token-${id}</SessionToken>`;
      response.end(
        `<${action}Response><${action}Result><Credentials>${keys}<Expiration>${inAnHour()}</Expiration></Credentials></${action}Result></${action}Response>`,
      );
    },
  },
  "a container's role": {
    variables: (url, file) => ({
      AWS_CONTAINER_CREDENTIALS_FULL_URI: url,
      AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: file,
    }),
    respond:
      () =>
      (response, { headers }) =>
        response.end(json(headers.authorization)),
  },
  "an instance's role": {
    variables: (url) => ({ AWS_EC2_METADATA_SERVICE_ENDPOINT: url, AWS_EC2_METADATA_DISABLED: "false" }),
    respond:
      (file) =>
      (response, { url }) =>
        response.end(url?.endsWith("/quire") ? json(fs.readFileSync(file, "utf8")) : "quire"),
  },
};

for (const [name, { variables, content = String, respond }] of Object.entries(SOURCES)) {
  test(`the keys of ${name} serve a backup, and are replaced before they expire`, async (t) => {
    let file = "";
    using source = await localService((...args) => respond?.(file)(...args));
    using s3 = await localService((response) => response.end());
    file = isolate(t, (path) => variables(source.url, path));
    fs.writeFileSync(file, content("first"));
    await (await openStore({ destination: "s3://b", "s3-endpoint": s3.url })).delete("a");
    const { headers } = s3.requests[0] ?? assert.fail();
    assert.match(`${headers["x-amz-security-token"]} ${headers.authorization}`, /^token-first .*Credential=first\//);

    const clock = new FakeClock(Date.now());
    const credentials = credentialsOf(process.env, "us-east-1", clock);
    await credentials.keys();
    fs.writeFileSync(file, content("second"));
    clock.advance(59 * MINUTE_MS);
    assert.equal((await credentials.keys()).accessKeyId, "first");
    await until(async () => (await credentials.keys()).accessKeyId === "second", "the keys are replaced");
  });
}

test("variables win over a profile, and their session token is signed into every kind of request", async (t) => {
  using s3 = await localService((response) => response.end("<ListBucketResult/>"));
  isolate(t, () => ({ ...KEY_VARIABLES, AWS_SESSION_TOKEN: "token", AWS_PROFILE: "other" }));
  const store = await openStore({ destination: "s3://b", "s3-endpoint": s3.url });
  await Promise.all([store.put("a", Buffer.alloc(1)), store.get("a"), store.list("a"), store.delete("a")]);
  const tokens = s3.requests.map(
    ({ headers }) => headers.authorization?.includes(";x-amz-security-token") && headers["x-amz-security-token"],
  );
  assert.deepEqual(tokens, Array(4).fill("token"));
});

test("without a source, the errors name the choices, and a disabled metadata service is not asked", async (t) => {
  using service = await localService((response) => response.end());
  isolate(t, () => ({ AWS_EC2_METADATA_SERVICE_ENDPOINT: service.url }));
  const message = /keys; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE/;
  await assert.rejects(openStore({ destination: "s3://b", "s3-endpoint": service.url }), {
    reason: "INVALID_SETTING",
    message,
  });
  await assert.rejects(service.store({ credentials: credentialsOf(process.env, "us-east-1") }).get("a"), {
    reason: "STORE_UNAVAILABLE",
    message,
  });
  assert.equal(service.requests.length, 0);
});

test("refused keys are replaced within the call, but not more often than every 10 seconds", async () => {
  using s3 = await localService((response, { headers }) =>
    response.writeHead(headers.authorization?.includes("=key-1/") ? 403 : 200).end(),
  );
  const clock = new FakeClock();
  let searches = 0;
  const store = s3.store({
    credentials: new RefreshedCredentials(
      async () => ({ accessKeyId: `key-${++searches}`, secretAccessKey: "secret" }),
      clock,
    ),
  });
  await assert.rejects(store.get("a"), { message: /403/ });
  clock.advance(10_000);
  await Promise.all([store.get("a"), store.get("b")]);
  assert.equal(searches, 2);
});

test("keys outlast a source that hangs until they expire, and the search begins again", async () => {
  const clock = new FakeClock();
  let hangs = false;
  const fresh = async () => ({
    accessKeyId: "id",
    secretAccessKey: "secret",
    expiration: new Date(clock.wallMs() + 60 * MINUTE_MS),
  });
  const credentials = new RefreshedCredentials(() => (hangs ? new Promise(() => {}) : fresh()), clock);
  const first = await credentials.keys();
  hangs = true;
  clock.advance(59 * MINUTE_MS);
  assert.equal(await credentials.keys(), first);
  clock.advance(MINUTE_MS);
  await assert.rejects(credentials.keys(), { message: /no answer within 30 s/ });
  hangs = false;
  clock.advance(10_000);
  assert.notEqual(await credentials.keys(), first);
});
