import { resolve } from "node:path";
import { ADDRESSES, DEV_IS_READY, HOSTS } from "../machines.ts";
import { check, type Guide, given, interrupt, run, start } from "../steps.ts";

const NOT_COPIED = [".git", ".quire", "node_modules", "dist/released-*"]
  .map((path) => `--exclude='./${path}'`)
  .join(" ");

export const readme: Guide = {
  page: "README.md",
  steps: [
    // The scripts of a clone write to its folder `dist`, so the reader gets a copy.
    given(
      "a clone that is built",
      `tar -c -C '${resolve()}' --format=posix --anchored ${NOT_COPIED} . | tar -x`,
      `ln -s '${resolve("node_modules")}' .`,
    ),
    start("npm start", { prints: DEV_IS_READY }),
    check("the cluster has three brokers", "quire cluster status --json | jq '.brokers | length'", /^3$/m),
    interrupt("npm start"),
    run("npm run demo", { prints: /\(SIGKILL\)[\s\S]*\ndifferences +0\n[\s\S]*Every acknowledged line was read back/ }),
    ...HOSTS.flatMap(
      (on, at) =>
        [
          run("ID=1 HOST=10.0.0.1", { on, replace: { "ID=1 HOST=10.0.0.1": `ID=${at + 1} HOST=10.0.0.${at + 1}` } }),
          // The machines share the address 127.0.0.1, at which a broker serves HTTP by default.
          {
            title: "given: a port for HTTP",
            take: (reader) => reader.run("export QUIRE_HTTP_LISTEN=$HOST:9601", { on }),
          },
          start("quire server --node-id", { on }),
        ] satisfies Guide["steps"],
    ),
    check(
      "the cluster forms",
      `quire cluster status --wait --brokers ${ADDRESSES["broker-1.example"]}`,
      /10\.0\.0\.1:9701.*\n.*10\.0\.0\.2:9701.*\n.*10\.0\.0\.3:9701/,
    ),
  ],
  omissions: [
    { marks: ["npm test"], reason: "every .ci/run runs it" },
    {
      marks: ["npm install --global", "npm install path/to/quiremq-0.", "npm install path/to/quiremq-client"],
      reason: "needs a registry",
      suite: "packages",
    },
  ],
};
