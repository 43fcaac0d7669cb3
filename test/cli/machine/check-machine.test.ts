import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { checkMachine } from "../../../src/cli/machine/check-machine.ts";
import { encodeCheckedJson } from "../../../src/core/storage/checked-json.ts";
import { newBrokers } from "../../../src/node/new-brokers.ts";
import { resolve } from "../../../src/node/settings.ts";
import { machineBrokers } from "../../../src/server/config/machine-brokers.ts";
import { makeCertificates } from "../../support/certificates.ts";

const check = (content: object): void => checkMachine(resolve({ file: { name: "quire.yaml", content } }).config);

/** Returns a folder that has an empty file in its subfolder for a broker. */
function folderWith(context: TestContext, nodeId: number, file: string): string {
  const folder = mkdtempSync(join(tmpdir(), "quire-machine-"));
  context.after(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, `broker-${nodeId}`));
  writeFileSync(join(folder, `broker-${nodeId}`, file), "");
  return folder;
}

test("too few processes for the brokers that have data are refused", (context) => {
  const dataFolder = folderWith(context, 2001, "identity");
  check({ dataFolder, processes: 3 });
  for (const processes of [1, 2]) {
    assert.throws(
      () => check({ dataFolder, processes }),
      /data of broker 2001, which would not start; set processes to 3\..*quire broker remove 2001/,
    );
  }
});

test("a further broker without a valid certificate is refused with the commands that make one", async (context) => {
  const dataFolder = folderWith(context, 1001, "unused");
  const { caFile, issue } = await makeCertificates(dataFolder);
  const checkWith = (files: object) => check({ dataFolder, tls: { ...files, caFile }, processes: 3 });
  checkWith(await issue({ broker: 1, coversMachine: true }));
  const plain = await issue({ broker: 1 });
  assert.throws(() => checkWith(plain), /broker 1001, 2001; .*renew --broker 1 --machine.*issue --broker 1001 --host/);
});

test("a further broker keeps a certificate of its own, and otherwise uses that of the first one", (context) => {
  const folder = folderWith(context, 1001, "broker.crt");
  const tls = {
    certFile: join(folder, "broker.crt"),
    keyFile: join(folder, "broker.key"),
    caFile: join(folder, "ca.crt"),
  };
  const { config } = resolve({ file: { name: "quire.yaml", content: { tls, processes: 3 } } });
  assert.deepEqual(
    machineBrokers(config).map((broker) => [broker.tls.certFile, broker.tls.keyFile]),
    [folder, join(folder, "broker-1001"), folder].map((own) => [join(own, "broker.crt"), join(own, "broker.key")]),
  );
});

test("a further broker is new only if nothing in its folder can name a cluster", async (context) => {
  const dataFolder = folderWith(context, 1001, "identity");
  mkdirSync(join(dataFolder, "broker-2001", "db"), { recursive: true });
  for (const identity of [{ nodeId: 3001, clusterId: "c" }, { nodeId: 4001 }]) {
    const folder = join(dataFolder, `broker-${identity.nodeId}`);
    mkdirSync(join(folder, "db"), { recursive: true });
    writeFileSync(join(folder, "identity"), encodeCheckedJson({ formatVersion: 1, incarnation: "disk", ...identity }));
  }
  const { config } = resolve({ file: { name: "quire.yaml", content: { dataFolder, processes: 6 } } });
  assert.deepEqual(await newBrokers(config), [4001, 5001]);
});
