import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { brotliCompressSync, brotliDecompressSync } from "node:zlib";
import { ask, serveConsole } from "./harness.ts";

const SCRIPT = "export const page = 1;\n".repeat(100);

async function servePage(context: TestContext): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), "quire-page-"));
  context.after(() => rmSync(folder, { recursive: true, force: true }));
  const webFolder = join(folder, "web");
  mkdirSync(join(webFolder, "assets"), { recursive: true });
  writeFileSync(join(folder, "secret.txt"), "secret");
  writeFileSync(join(folder, "secret"), "secret");
  writeFileSync(join(webFolder, "index.html"), "<!doctype html>");
  writeFileSync(join(webFolder, "assets", "main-1a2b.js"), SCRIPT);
  writeFileSync(join(webFolder, "assets", "main-1a2b.js.br"), brotliCompressSync(SCRIPT));
  return (await serveConsole(context, { webFolder })).address;
}

test("no path leads out of the page's folder", async (context) => {
  const address = await servePage(context);
  const tricks = [
    "/../secret.txt",
    "/%2e%2e/secret.txt",
    "/..%2fsecret.txt",
    "/assets/../../secret.txt",
    "/assets/..%5c..%5csecret.txt",
    "/.%2e/secret.txt",
  ];
  for (const path of [
    ...tricks,
    "//secret.txt",
    "/secret.txt%00.html",
    "/\\..\\secret.txt",
    "http://127.0.0.1/../secret.txt",
    "/assets",
    "/assets/",
  ]) {
    const { status, body } = await ask(address, path);
    assert.ok([400, 404].includes(status) || body.toString() === "<!doctype html>", `${path}: ${status} ${body}`);
  }
});

test("files are sent compressed, once, and only as what they are", async (context) => {
  const address = await servePage(context);
  const path = "/assets/main-1a2b.js";
  const plain = await ask(address, path);
  assert.deepEqual([plain.status, plain.body.toString(), plain.headers["content-encoding"]], [200, SCRIPT, undefined]);
  assert.match(plain.headers["cache-control"] ?? "", /immutable/);
  const small = await ask(address, path, { headers: { "accept-encoding": "gzip, deflate, br" } });
  assert.deepEqual([small.headers["content-encoding"], brotliDecompressSync(small.body).toString()], ["br", SCRIPT]);
  const again = await ask(address, path, {
    headers: { "accept-encoding": "br", "if-none-match": small.headers.etag ?? "" },
  });
  assert.deepEqual([again.status, again.body.length], [304, 0]);
  const head = await ask(address, path, { method: "HEAD" });
  assert.deepEqual([head.status, head.headers["content-length"], head.body.length], [200, String(SCRIPT.length), 0]);
  for (const answer of [
    plain,
    await ask(address, "/topics/orders"),
    await ask(address, "/none.js"),
    await ask(address, "/api/none"),
  ]) {
    assert.match(
      String(answer.headers["content-security-policy"]),
      /^default-src 'none'; script-src 'self'; .*frame-ancestors 'none'/,
    );
    assert.equal(answer.headers["x-content-type-options"], "nosniff");
  }
});

test("the page answers for its own addresses, and not for files that do not exist", async (context) => {
  const address = await servePage(context);
  const page = await ask(address, "/topics/orders/records?from=live");
  assert.deepEqual(
    [page.status, page.headers["content-type"], page.body.toString()],
    [200, "text/html; charset=utf-8", "<!doctype html>"],
  );
  assert.equal((await ask(address, "/topics/orders.v2", { headers: { accept: "text/html,*/*" } })).status, 200);
  assert.equal((await ask(address, "/assets/old-3c4d.js", { headers: { accept: "text/html" } })).status, 404);
  assert.equal((await ask(address, "/none.js")).status, 404);
  assert.equal((await ask(address, `/${"a".repeat(300)}.js`)).status, 404);
});
