import assert from "node:assert/strict";
import { test } from "node:test";
import { listenersOf } from "../../../../src/server/config/listeners.ts";
import { Workspace } from "../../../cli/certs/workspace.ts";
import { configOf } from "../../../cli/init/config-of.ts";

test("a broker on this machine gets the next ports, and no file of another broker", async () => {
  using space = new Workspace();
  await space.succeed("init", "localhost", "localhost", "localhost", "--mqtt");
  assert.match(await space.refusal("broker", "add", "localhost", "--port", "9702"), /another broker has/);
  await space.succeed("broker", "add", "localhost");
  const added = configOf(space, 4);
  const { listen, peerListen, http } = added;
  const mqtt = listenersOf(added).find(({ name }) => name === "mqtt");
  assert.deepEqual(
    [listen, peerListen, http.listen, mqtt?.listen],
    ["localhost:9704", "localhost:9804", "localhost:9604", "localhost:1886"],
  );
  assert.doesNotMatch(space.read("broker-4/quire.yaml"), /broker-1/);
});
