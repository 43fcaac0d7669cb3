import assert from "node:assert/strict";
import fsp from "node:fs/promises";
import { test } from "node:test";
import { nodeFiles } from "../../../../src/core/storage/disk/node-files.ts";
import { replaceFile } from "../../../../src/core/storage/files.ts";
import { temporaryFolder } from "../../../support/direct-files.ts";
import { pretendPlatform } from "../../../support/pretend-platform.ts";

const refuse = (): Promise<never> =>
  Promise.reject(Object.assign(new Error("operation not permitted"), { code: "EPERM" }));

test("on Windows, a file is replaced although folders cannot be synced and another program has it open for a moment", async (context) => {
  const folder = await temporaryFolder(context);
  pretendPlatform(context, "win32");
  context.mock.method(fsp, "open", async () => ({ sync: refuse, close: async () => {} }));
  context.mock.method(fsp, "rename", refuse, { times: 2 });
  await replaceFile(nodeFiles, folder, "identity", Buffer.from("new"));
  assert.equal(String(await nodeFiles.readAll(`${folder}/identity`)), "new");
});

test("on Windows, a folder is removed although a deleted file in it stays open for a moment", async (context) => {
  const folder = `${await temporaryFolder(context)}/log`;
  await nodeFiles.makeFolder(folder);
  pretendPlatform(context, "win32");
  context.mock.method(
    fsp,
    "rm",
    () => Promise.reject(Object.assign(new Error("directory not empty"), { code: "ENOTEMPTY" })),
    { times: 1 },
  );
  await nodeFiles.removeFolder(folder);
  assert.equal(await nodeFiles.list(folder), undefined);
});

test("on other systems, a rename that is refused is not repeated", async (context) => {
  pretendPlatform(context, "linux");
  const rename = context.mock.method(fsp, "rename", refuse);
  await assert.rejects(nodeFiles.rename("from", "to"), { code: "EPERM" });
  assert.equal(rename.mock.callCount(), 1);
});
