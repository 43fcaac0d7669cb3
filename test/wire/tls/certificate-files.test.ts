import assert from "node:assert/strict";
import { copyFileSync, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { CertificateFiles } from "../../../src/wire/tls/certificate-files.ts";
import type { TlsFiles } from "../../../src/wire/tls/check-material.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { recordingLogger } from "../../support/recording-logger.ts";
import { until } from "../../support/until.ts";
import { folder, foreign, ours, read } from "./tls-fixture.ts";

const DAY_MS = 86_400_000;
const good: TlsFiles = { ...ours.broker(1), caFile: ours.caFile, clientCaFile: "" };

async function open(context: TestContext, files: TlsFiles) {
  const [clock, warnings] = [new FakeClock(Date.now()), [] as string[]];
  const loaded = await CertificateFiles.open({ files, nodeId: 1, clock, logger: recordingLogger(warnings) });
  context.after(() => loaded.close());
  /** Moves the clock, and waits for the read that is then due. The timer for the next read shows that it has ended. */
  const pass = async (ms: number): Promise<void> => {
    clock.advance(ms);
    await until(() => clock.timers === 2);
  };
  /** A change counts when it is read for the second time. */
  const readTwice = (): Promise<void> => pass(1_000).then(() => pass(1_000));
  return { loaded, clock, warnings, pass, readTwice };
}

const filesIn = (path: string): TlsFiles => ({
  certFile: join(path, "tls.crt"),
  keyFile: join(path, "tls.key"),
  caFile: join(path, "ca.crt"),
  clientCaFile: "",
});

function copyTo(path: string, files: TlsFiles): TlsFiles {
  const copies = filesIn(path);
  mkdirSync(path, { recursive: true });
  for (const name of ["certFile", "keyFile", "caFile"] as const) copyFileSync(files[name], copies[name]);
  return copies;
}

function fileWith(text: string): string {
  const file = join(mkdtempSync(join(folder, "file-")), "file.pem");
  writeFileSync(file, text);
  return file;
}

test("unusable files are refused at the start, with the setting and the problem", async (context) => {
  const ca = read(ours.caFile);
  const cases: readonly [Partial<TlsFiles>, RegExp][] = [
    [{ certFile: join(folder, "none") }, /none does not exist.*\(tls\.certFile\)/],
    [{ keyFile: folder }, /is not a file.*\(tls\.keyFile\)/],
    [{ certFile: good.keyFile }, /contains no certificate.*\(tls\.certFile\)/],
    [{ keyFile: good.certFile }, /contains no complete private key.*\(tls\.keyFile\)/],
    [{ keyFile: ours.broker(2).keyFile }, /is not the key of the certificate.*\(tls\.keyFile\)/],
    [await ours.issue({ broker: 1, expiresInMs: -DAY_MS }), /expired at 20.*renew it.*\(tls\.certFile\)/],
    [ours.broker(2), /is the certificate of broker 2, but this is broker 1/],
    [ours.user("ada"), /is not the certificate of a broker; it must have the URI urn:quire:broker:1/],
    [foreign.broker(1), /lacks the authority \(CN=.*\(tls\.caFile\)/],
    [{ caFile: fileWith(ca + ca.slice(0, 200)) }, /incomplete or damaged.*\(tls\.caFile\)/],
    [
      { deviceCaFiles: [{ fleet: "a", file: ours.caFile }] },
      /can also vouch for brokers or users.*\(tls\.deviceCaFiles\)/,
    ],
    [{ deviceCaFiles: [{ fleet: "a", file: ours.user("ada").certFile }] }, /can also vouch for brokers or users/],
    [
      { deviceCaFiles: [{ fleet: "a", file: foreign.caFile }], clientCaFile: foreign.caFile },
      /can also vouch for brokers or users/,
    ],
    [{ deviceCaFiles: [{ fleet: "a", file: foreign.user("ada").certFile }] }, /add the whole chain up to its root/],
    [{ clientCaFile: fileWith("") }, /contains no certificate.*\(tls\.clientCaFile\)/],
    [{ caFile: fileWith(ca.repeat(4_000)) }, /the limit for a PEM file is 1048576/],
  ];
  for (const [change, expected] of cases) {
    await assert.rejects(open(context, { ...good, ...change }), (error) => {
      assert.ok(error instanceof QuireError && error.reason === "INVALID_SETTING", String(error));
      assert.match(error.message, expected);
      return true;
    });
  }
});

test("a certificate without its key is not loaded, is logged once, and is loaded when the key follows", async (context) => {
  const files = copyTo(join(folder, "pair"), good);
  const { loaded, warnings, readTwice } = await open(context, files);
  const [before, renewed] = [loaded.material, await ours.issue({ broker: 1, expiresInMs: 100 * DAY_MS })];
  renameSync(renewed.certFile, files.certFile);
  await readTwice();
  await readTwice();
  assert.equal(loaded.material, before);
  assert.equal(warnings.length, 1);
  assert.match(warnings.join(), /keeps the certificates that it has loaded.*is not the key of the certificate/);
  renameSync(renewed.keyFile, files.keyFile);
  await readTwice();
  assert.equal(loaded.material.cert, read(files.certFile));
  assert.equal(Math.round(((loaded.expiries[0]?.expiresMs ?? 0) - Date.now()) / DAY_MS), 100);
});

test("a half-written or missing file keeps the old material", async (context) => {
  const files = copyTo(join(folder, "damaged"), good);
  const { loaded, warnings, pass, readTwice } = await open(context, files);
  const before = loaded.material;
  writeFileSync(files.caFile, before.ca + read(foreign.caFile).slice(0, 300));
  await pass(1_000);
  assert.deepEqual(warnings, [], "a file that is still being written is no problem");
  await pass(1_000);
  rmSync(files.keyFile);
  await readTwice();
  assert.equal(loaded.material, before);
  assert.match(warnings.join("\n"), /^.*incomplete or damaged.*\n.*tls\.key does not exist.*$/);
});

test("a running broker refuses the files of another cluster", async (context) => {
  const { loaded, warnings, readTwice } = await open(context, copyTo(join(folder, "mixed-up"), good));
  const before = loaded.material;
  copyTo(join(folder, "mixed-up"), { ...good, ...foreign.broker(1), caFile: foreign.caFile });
  await readTwice();
  assert.equal(loaded.material, before);
  assert.match(warnings.join(), /has none of the authorities in use/);
});

test("files are reloaded when a symbolic link to their folder is replaced, as Kubernetes does", async (context) => {
  const volume = join(folder, "volume");
  copyTo(join(volume, "..1"), good);
  symlinkSync("..1", join(volume, "..data"));
  for (const name of ["tls.crt", "tls.key", "ca.crt"]) symlinkSync(join("..data", name), join(volume, name));
  const { loaded, warnings, readTwice } = await open(context, filesIn(volume));
  const followed: string[] = [];
  loaded.follow(({ cert }) => followed.push(cert));
  const renewed = await ours.issue({ broker: 1 });
  copyTo(join(volume, "..2"), { ...good, ...renewed });
  symlinkSync("..2", join(volume, "..next"));
  renameSync(join(volume, "..next"), join(volume, "..data"));
  rmSync(join(volume, "..1"), { recursive: true });
  await readTwice();
  await readTwice();
  assert.deepEqual(followed, [read(good.certFile), read(renewed.certFile)]);
  assert.deepEqual(warnings, []);
});

test("a warning comes every day from 30 days before the expiry, and at a start within these days", async (context) => {
  const { loaded, warnings, pass } = await open(context, {
    ...good,
    ...(await ours.issue({ broker: 1, expiresInMs: 31.5 * DAY_MS })),
    clientCaFile: foreign.caFile,
  });
  assert.deepEqual(
    loaded.expiries.map(({ kind }) => kind),
    ["broker", "authority", "client_authority"],
  );
  await pass(DAY_MS);
  assert.equal(warnings.length, 0);
  await pass(2 * DAY_MS);
  assert.match(
    warnings.join("\n"),
    /^a certificate expires soon; renew it.*"kind":"broker".*"daysLeft":29}\n.*"daysLeft":28}$/,
  );
  const late = await open(context, { ...good, ...(await ours.issue({ broker: 1, expiresInMs: 2.5 * DAY_MS })) });
  assert.match(late.warnings.join(), /"daysLeft":2}$/);
});
