import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

interface Locked {
  readonly dev?: boolean;
  readonly engines?: { readonly node?: string };
  readonly resolved?: string;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}
const lockfile = JSON.parse(readFileSync("package-lock.json", "utf8")) as {
  packages: Readonly<Record<string, Locked>>;
};

test("the lockfile contains the packages of every platform, because npm ci fails without them on all platforms", () => {
  const missing = Object.values(lockfile.packages).flatMap(({ optionalDependencies = {} }) =>
    Object.keys(optionalDependencies).filter((name) => lockfile.packages[`node_modules/${name}`] === undefined),
  );
  assert.deepEqual(missing, []);
});

test("the lockfile contains no addresses of registries", () => {
  assert.deepEqual(
    Object.entries(lockfile.packages).filter(([, { resolved }]) => resolved !== undefined),
    [],
  );
});

test("the AWS SDK runs on Node 20, and is no dependency that an installation could update", () => {
  const sdk = Object.entries(lockfile.packages).filter(([path]) => /@(aws|aws-sdk|smithy)\//.test(path));
  assert.ok(sdk.length > 0);
  for (const [path, { dev, engines }] of sdk) {
    assert.ok(dev, path);
    assert.ok(
      Number(/\d+/.exec(engines?.node ?? "0")) <= 20,
      `${path} needs Node ${engines?.node}; keep an older version`,
    );
  }
});
