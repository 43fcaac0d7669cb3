import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { NO_PROFILES, runQuire } from "../../support/run-quire.ts";
import { ran } from "./ran.ts";

const { XDG_CONFIG_HOME } = process.env;
before(() => void Object.assign(process.env, NO_PROFILES));
after(() => {
  if (XDG_CONFIG_HOME === undefined) delete process.env["XDG_CONFIG_HOME"];
  else process.env["XDG_CONFIG_HOME"] = XDG_CONFIG_HOME;
});

test("errors of usage name the problem and the remedy", async (context) => {
  const claims: readonly (readonly [string[], RegExp])[] = [
    [["topik", "list"], /there is no command quire topik; did you mean quire topic\?/],
    [["topic", "lst"], /did you mean quire topic list\?/],
    [
      ["topic", "remove", "orders"],
      /there is no command quire topic remove; did you mean quire topic delete\?\nquire: for help: quire topic --help/,
    ],
    [["bench", "prodce"], /did you mean quire bench produce\?/],
    [["flush"], /there is no command quire flush; use one of dev, init, server, /],
    [["help"], /did you mean quire --help\?/],
    [["topic"], /a command is missing: create, list, /],
    [["topic", "create", "a", "--flush", "never"], /--flush is never; use one of batch, interval/],
    [["connection", "list", "--protocol", "grpc+tls"], /--protocol is grpc\+tls; use one of grpc, kafka/],
    [["group", "reset", "billing"], /missing: --topic, --to\nquire: for help: quire group reset --help/],
    [["consume", "a", "--from"], /--from needs a value/],
    [["topic", "create", "a", "--partition", "3"], /did you mean --partitions\?/],
    [
      ["produce", "a", "--key-field", "a", "--key-separator", ":"],
      /--key-field and --key-separator exclude each other/,
    ],
    [["produce"], /an argument is missing: quire produce <topic>/],
    [["consume", "a", "--from", "newest"], /--from newest is not earliest, latest/],
    [["consume", "a", "--count", "many"], /--count/],
    [["topic", "create", "a", "--retention", "7d"], /did you mean --retention-time or --retention-size\?/],
    [["topic", "create", "a", "--retention-period", "7d"], /did you mean --retention-time/],
    [["topic", "create", "-b", "a:1", "--dry", "a"], /unknown argument: dry; did you mean --dry-run\?/],
    [["topic", "desc", "a"], /did you mean quire topic describe\?/],
    [["server", "--data", "a"], /did you mean --data-folder\?/],
    [["server", "--nod-id", "3"], /did you mean --node-id\?/],
    [["topic", "create", "a", "--retention-time", "long"], /--retention-time long is not valid; write it like 7d/],
    [
      ["topic", "update", "a", "--retention-time", "604,800"],
      /--retention-time 604,800 has no unit; write it as 604,800s/,
    ],
    [
      ["topic", "update", "a", "--retention-time", "3600"],
      /--retention-time 3600 has no unit; write it as 3600s, 3600h or 3600ms/,
    ],
    [
      ["topic", "update", "a", "--retention-time", "6M"],
      /--retention-time 6M is ambiguous; write 6min for minutes, or 180d for months/,
    ],
    [["topic", "trim", "a", "--before", "6M"], /--before 6M is ambiguous/],
    [["backup", "prune", "a", "--keep-within", "6M"], /--keep-within 6M is ambiguous/],
    [
      ["topic", "update", "a", "--retention-size", "0,5GiB"],
      /--retention-size 0,5GiB has a comma that does not separate thousands/,
    ],
    [["queue", "update", "a", "--rate", "1.500"], /--rate 1.500 is ambiguous; write thousands without a point: 1500/],
    [["consume", "--from", "newest", "--", "help"], /--from newest is not/],
    [["init", "--", "-a", "b", "c"], /: "-a" is not a host/],
    [["topic", "create", "a+b"], /has characters that are not allowed/],
    [["cluster", "status", "--timeout", "soon"], /--timeout soon is not a duration/],
    [["config", "--config", ""], /--config is empty/],
    [["dev", "--port-base", "70000"], /--port-base 70000 is not a port/],
    [["produce", "a", "--file", "/no/such/file"], /cannot read \/no\/such\/file/],
    [
      ["produce", "a", "--encoding", "klingon"],
      /--encoding klingon is unknown; use binary, or a text encoding such as utf-8/,
    ],
    [["produce", "a", "--encoding", "binary", "--key-field", "id"], /the lines are JSON, which is text/],
    [["consume", "a", "--count", "1.5"], /--count takes a whole number, 0 or more/],
    [["consume", "a", "--count", "-1"], /--count takes a whole number, 0 or more/],
    [["queue", "update", "a", "--rate", "", "--attempts", "0"], /--rate takes a whole number/],
    [["quota", "set", "--user", "alice", "--requests", " "], /--requests takes a whole number/],
    [["consume", "a", "--count", ""], /--count takes a whole number/],
    [["rule", "allow", "alice", "produce", "--topic", "a"], /produce is not an operation; use read, write, /],
    [["rule", "deny", "alice", "read"], /give --topic, --group, --producer, --mqtt or --cluster/],
    [["quota", "set", "--bytes-in", "1MiB"], /give --user or --client-id/],
    [["quota", "set", "--user", "alice"], /the quota has no limit above 0/],
    [["user", "update", "alice"], /nothing to change/],
    [["token", "create", "--lifetime", "30"], /--lifetime 30 has no unit/],
    [["topic", "create", "a", "--partitions", "2.5"], /--partitions takes a whole number/],
  ];
  for (const [args, refusal] of claims) {
    const { code, stderr } = await ran(context, args);
    assert.match(stderr, refusal, args.join(" "));
    assert.equal(code, 2, args.join(" "));
  }
});

test("errors of usage are JSON with --json, like all others", async (context) => {
  const { code, stderr } = await ran(context, ["topic", "describe", "--json"]);
  assert.deepEqual([code, JSON.parse(stderr).error.reason], [2, "INVALID_FIELD"]);
});

test("errors of usage are in English on a German machine", async () => {
  const { code, stderr } = await runQuire(["topic", "list", "--prefx", "a"], {
    environment: { LC_ALL: "de_DE.UTF-8" },
  });
  assert.deepEqual(
    [code, stderr],
    [2, "quire: unknown argument: prefx; did you mean --prefix?\nquire: for help: quire topic list --help\n"],
  );
});

test("the help of every command contains an example and the exit codes", async (context) => {
  const commands = [
    ["dev"],
    ["init"],
    ["server"],
    ["produce"],
    ["consume"],
    ["config"],
    ["doctor"],
    ["doctor", "survey"],
    ["doctor", "recover"],
    ["health"],
    ["cluster", "status"],
    ["cluster", "upgrade"],
    ["top"],
    ...["login", "logout", "whoami"].map((word) => [word]),
    ...["user", "token", "rule", "quota"].map((group) => [group, "list"]),
    ["bench", "produce"],
    ...["create", "list", "describe", "explain", "update", "move-leader", "promote", "trim", "delete"].map((verb) => [
      "topic",
      verb,
    ]),
    ...["init", "issue", "list", "renew", "replace-authority"].map((verb) => ["certs", verb]),
    ...["list", "describe", "reset", "delete"].map((verb) => ["group", verb]),
  ];
  for (const command of commands) {
    const { code, stdout, stderr } = await ran(context, [...command, "--help"]);
    assert.deepEqual([code, stderr], [0, ""]);
    assert.match(stdout, new RegExp(`^quire ${command.join(" ")}\\b`));
    assert.match(stdout, /Examples:/, command.join(" "));
    assert.match(stdout, /Exit codes:/, command.join(" "));
  }
});

test("every command refuses a misspelt environment variable", async (context) => {
  process.env["QUIRE_BROKER"] = "localhost:9701";
  context.after(() => delete process.env["QUIRE_BROKER"]);
  const { code, stderr } = await ran(context, ["topic", "explain"]);
  assert.equal(code, 2);
  assert.match(stderr, /QUIRE_BROKER is not a setting; did you mean QUIRE_BROKERS\?/);
});

test("a switch with a value is on for yes and 1, and an unclear value is refused", async (context) => {
  const isOn = async (value: string): Promise<boolean> => {
    const { stderr } = await ran(context, [
      "produce",
      "a",
      "--key-field",
      "id",
      "--file",
      "/no/such/file",
      `--records=${value}`,
    ]);
    return stderr.includes("with --records");
  };
  for (const value of ["true", "TRUE", "yes", "1"]) assert.equal(await isOn(value), true, value);
  for (const value of ["false", "no", "0", ""]) assert.equal(await isOn(value), false, value);
  const { code, stderr } = await ran(context, ["topic", "trim", "a", "--before", "never", "--dry-run=client"]);
  assert.deepEqual([code, stderr], [2, "quire: --dry-run is client; use true or false, or leave out the value\n"]);
});
