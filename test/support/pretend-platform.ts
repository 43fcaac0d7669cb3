import type { TestContext } from "node:test";

/** Changes `process.platform` until the end of the test. The operating system behaves as before. */
export function pretendPlatform(context: TestContext, platform: NodeJS.Platform): void {
  const real = process.platform;
  Object.defineProperty(process, "platform", { value: platform });
  context.after(() => void Object.defineProperty(process, "platform", { value: real }));
}
