import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { credentials } from "@grpc/grpc-js";
import { InProcessCluster, STEADY_LEADERS } from "../support/in-process-cluster.ts";
import { refusal } from "../support/refusals.ts";
import { Stubs } from "../support/stubs.ts";
import { foreign, ours } from "../wire/tls/tls-fixture.ts";

test("a device has only the role of its fleet, also in forwarded calls, until it is locked out", async (context) => {
  await using cluster = await InProcessCluster.start({
    flags: [
      ...[...STEADY_LEADERS, "--auth-mode", "required", "--auth-administrators", "ada"],
      ...[
        "--tls-ca-file",
        ours.caFile,
        "--tls-client-ca-file",
        ours.caFile,
        "--tls-device-ca-files",
        `sensors=${foreign.caFile}`,
      ],
    ],
    flagsOf: (nodeId) => [
      "--tls-cert-file",
      ours.broker(nodeId).certFile,
      "--tls-key-file",
      ours.broker(nodeId).keyFile,
    ],
  });
  const { security } = await cluster.connect({ tls: { caFile: ours.caFile, ...ours.user("ada") } });
  await security.changeRules({
    add: [{ principal: "role:device:sensors", deny: false, operation: "create", resource: "topic", name: "sensors-*" }],
  });
  const stubsOf = (address: string, { keyFile, certFile } = foreign.user("ada")): Stubs => {
    const tls = credentials.createSsl(readFileSync(ours.caFile), readFileSync(keyFile), readFileSync(certFile));
    const stubs = new Stubs(address, { "grpc.ssl_target_name_override": "localhost" }, tls);
    context.after(() => stubs.close());
    return stubs;
  };
  for (const [at, address] of cluster.addresses.entries()) {
    const device = stubsOf(address);
    await device.ask("AdminService.CreateTopic", { topic: { name: `sensors-${at}`, partitions: 1 } });
    await refusal("PERMISSION_DENIED", () => device.ask("SecurityService.SetUser", { name: "eve" }));
    const { user, roles } = await device.ask("SecurityService.GetCaller", {});
    assert.deepEqual([user, roles], ["device:sensors:ada", ["device:sensors"]]);
  }

  const [address = ""] = cluster.addresses;
  const stream = stubsOf(address).open("ClusterService.WatchMetadata", {});
  await stream.next();
  await security.changeRules({
    add: [{ principal: "user:device:sensors:ada", deny: true, operation: "all", resource: "cluster", name: "" }],
  });
  await stream.endsWith("CREDENTIALS_REFUSED");
  await refusal("CREDENTIALS_REFUSED", () => stubsOf(address).ask("SecurityService.GetCaller", {}));
  await stubsOf(address, await foreign.issue({ user: "other" })).ask("SecurityService.GetCaller", {});
  const impostor = stubsOf(address, await ours.issue({ user: "device:sensors:other" }));
  await refusal("CREDENTIALS_REFUSED", () => impostor.ask("SecurityService.GetCaller", {}));
});
