import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { transform } from "esbuild";
import type { ConnectOptions, Quire } from "../../src/client/index.js";
import { startTestCluster } from "../../src/testing/index.js";
import { until } from "../support/until.js";

const snippets = ["README.md", "docs/start/first-steps.md"].flatMap((page) =>
  [...readFileSync(page, "utf8").matchAll(/^```[jt]s\r?\n(.+?)^```/gms)].map(([, code = ""]) => code),
);

/** Runs a snippet whose imports and free names are in `scope`. */
async function run(snippet: string, scope: Readonly<Record<string, unknown>>): Promise<void> {
  const program = `return (async () => {\n${snippet.replace(/^import .*/gm, "")}\n})();`;
  const { code } = await transform(program, { loader: "ts", target: "node20" });
  await new Function(...Object.keys(scope), code)(...Object.values(scope));
}

test("the snippets of the README and the first steps run in their order against one new cluster", async (t) => {
  const cluster = await startTestCluster({ seed: 1 });
  t.after(() => cluster.stop());
  const quire = await cluster.connect();
  const clients: Quire[] = [];
  const printed: unknown[][] = [];
  const mailed: unknown[] = [];
  const scope = {
    async connect(_: ConnectOptions): Promise<Quire> {
      const client = await cluster.connect();
      clients.push(client);
      return client;
    },
    startTestCluster,
    console: { log: (...values: unknown[]) => printed.push(values) },
    // The pages leave these to the reader, and their short snippets continue the first program.
    quire,
    orders: quire.topic("orders"),
    sendMail: (order: unknown) => void mailed.push(order),
    invoiceOf: ({ sum }: { sum: number }) => ({ due: sum }),
    startBilling: async (client: Quire) => void printed.push([await client.topics()]),
  };
  const [first = "", group = "", queue = "", transaction = "", table = "", testing = "", ...others] = snippets;
  assert.deepEqual(others, [], "a new snippet needs a step in this test");
  const [order, delayed] = [
    { id: 1, sum: 90 },
    { id: 2, sum: 15 },
  ];

  await run(first, scope);
  assert.deepEqual(printed.splice(0), [["customer-7", order]]);

  // This program runs until its client is closed.
  await Promise.all([
    run(group, scope),
    until(() => printed.length > 0, "the group has the order").then(() => clients.at(-1)?.close()),
  ]);
  assert.deepEqual(printed.splice(0), [[order]]);

  await run(queue, scope);
  await cluster.clock.advance("10 minutes");
  await until(() => mailed.length === 2, "both jobs have run");
  assert.deepEqual(mailed, [order, delayed]);

  await run(transaction, scope);
  const invoices: unknown[] = [];
  for await (const { value } of quire.topic("invoices").read({ from: "earliest" }))
    if (invoices.push(value) === 2) break;
  assert.deepEqual(invoices, [{ due: 90 }, { due: 15 }]);

  await run(table, scope);
  assert.deepEqual(printed.splice(0), [[4]]);

  await run(testing, scope);
  assert.deepEqual(printed.splice(0), [[[]]]);
});
