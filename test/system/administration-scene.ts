import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import type { Page } from "playwright-core";
import { connect } from "quiremq";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { LoginProvider } from "../console/api/login/login-provider.ts";
import { openPage } from "../support/browser.ts";
import { InProcessBroker } from "../support/in-process-broker.ts";

/**
 * Broker 2 has a read-only console, at which the proxy begins all logins. Logins are optional, so that the test's own
 * client needs none.
 */
export async function setUp(t: TestContext) {
  const page = await openPage(t, { viewport: { width: 1280, height: 800 } });
  const { issuer } = await LoginProvider.start(t);
  const folder = mkdtempSync(join(tmpdir(), "quire-test-"));
  const ports = await freePorts(10);
  const at = (index: number): string => `127.0.0.1:${ports[index]}`;
  const brokers = [1, 2, 3].map((nodeId) => {
    const flags = [
      ...[
        "--node-id",
        String(nodeId),
        "--data-folder",
        join(folder, String(nodeId)),
        "--peers",
        `1@${at(7)},2@${at(8)},3@${at(9)}`,
      ],
      ...[
        "--http-listen",
        nodeId === 3 ? "off" : at(nodeId),
        "--listen",
        at(3 + nodeId),
        "--peer-listen",
        at(6 + nodeId),
      ],
      ...[
        "--auth-mode",
        "optional",
        "--auth-allow-plaintext",
        "true",
        "--auth-administrators",
        "oidc:cy",
        "--http-read-only",
        String(nodeId === 2),
      ],
      ...["--jwt-issuer", issuer, "--jwt-audience", "console", "--jwt-client-id", "console"],
    ];
    return new InProcessBroker({ nodeId, address: at(3 + nodeId), flags });
  });
  await Promise.all(brokers.map((broker) => broker.start()));
  const quire = await connect({ brokers: [at(4)] });
  const proxy = createServer((asked, response) => {
    const { url: path, method, headers } = asked;
    const target = {
      host: "127.0.0.1",
      port: ports[path === "/api/login/redirect" ? 2 : 1],
      path,
      method,
      headers,
      agent: false,
    };
    asked.pipe(
      request(target, (answer) => answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers))).on(
        "error",
        () => response.destroy(),
      ),
    );
  });
  t.after(async () => {
    proxy.close().closeAllConnections();
    await quire.close({ timeoutMs: 0 });
    await Promise.all(brokers.map((broker) => broker.stop()));
    rmSync(folder, { recursive: true, force: true });
  });
  await once(proxy.listen(ports[0], "127.0.0.1"), "listening");
  // The name localhost makes the provider another site.
  return { page, quire, url: `http://localhost:${ports[0]}`, readOnlyUrl: `http://${at(2)}`, broker: at(4) };
}

export const button = (within: Pick<Page, "getByRole">, name: string | RegExp) =>
  within.getByRole("button", { name, exact: true });

/** Opens a dialog and fills its fields. A list chooses from a menu. */
export async function fill(
  page: Page,
  opener: string | RegExp,
  fields: Record<string, string | string[]> = {},
): Promise<void> {
  await button(page, opener).click();
  for (const [label, value] of Object.entries(fields)) {
    const field = page.getByRole("dialog").getByLabel(label, { exact: true });
    await (Array.isArray(value) ? field.selectOption(value) : field.fill(value));
  }
}

export async function change(
  page: Page,
  opener: string | RegExp,
  action: string,
  fields: Record<string, string | string[]> = {},
): Promise<void> {
  await fill(page, opener, fields);
  const confirm = button(page.getByRole("dialog"), action);
  await confirm.click();
  await confirm.waitFor({ state: "detached" });
}

export async function logInAtProvider(page: Page): Promise<void> {
  await button(page, /^Continue with 127/).click();
  await page.getByRole("link", { name: "Log in as cy", exact: true }).click();
  await page.getByRole("navigation").getByText("Logged in as oidc:cy").waitFor();
}
