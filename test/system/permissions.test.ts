/**
 * Permissions as a program in any language meets them: with generated stubs, through any broker. Callers without
 * credentials administer this cluster.
 */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { QuireError } from "../../src/base/errors.ts";
import type { Quire } from "../../src/client/index.ts";
import { fromStatus } from "../../src/wire/status.ts";
import { allMethods, isInstalled } from "../support/all-methods.ts";
import { InProcessCluster, STEADY_LEADERS } from "../support/in-process-cluster.ts";
import { type Message, Stubs } from "../support/stubs.ts";
import { methodExamples as allExamples } from "./method-examples.ts";
import { until } from "./test-cluster.ts";

let cluster: InProcessCluster;
let admin: Quire;
let brokers: Stubs[];
let namedId: number;
let userCount = 0;
const ask = (name: string, request: object): Promise<Message> => (brokers[0] as Stubs).ask(name, request);

before(async () => {
  cluster = await InProcessCluster.start({
    flags: [...STEADY_LEADERS, "--auth-mode", "optional", "--auth-allow-plaintext", "true"],
  });
  await cluster.untilComplete();
  admin = await cluster.connect();
  brokers = cluster.addresses.map((address) => new Stubs(address));
  for (const name of ["shop", "secret"]) await admin.topic(name).create({ partitions: 3 });
  for (const topic of ["shop", "secret"]) await ask("QueueService.ConfigureQueue", { topic, group: "mailer" });
  for (const group of ["billing", "secret"])
    await ask("GroupService.ResetOffsets", {
      group,
      topics: [{ topic: "shop" }, { topic: "secret" }],
      position: { named: 1 },
    });
  namedId = (await ask("ProduceService.InitProducer", { name: "till" })).producerId;
});
after(async () => {
  for (const stubs of brokers) stubs.close();
  await cluster[Symbol.asyncDispose]();
});

/** Creates a user with permissions such as `read topic shop`, and waits until all brokers know it. */
async function userWith(...permissions: string[]) {
  const name = `user-${++userCount}`;
  const rulesOf = (texts: string[]) =>
    texts
      .map((text) => text.split(" "))
      .map(([operation, resource, object = ""]) => ({ principal: `user:${name}`, operation, resource, name: object }));
  await ask("SecurityService.SetUser", { name });
  if (permissions.length > 0) await ask("SecurityService.ChangeRules", { add: rulesOf(permissions) });
  const { secret } = await ask("SecurityService.CreateToken", { user: name });
  const metadata = { authorization: `Bearer ${secret}` };
  await Promise.all(
    brokers.map((stubs) =>
      until("the user", () => stubs.ask("SecurityService.GetCaller", {}, { metadata }).then(Boolean, () => false)),
    ),
  );
  return {
    name,
    secret: secret as string,
    metadata,
    ask: (method: string, request: object, broker = 0): Promise<Message> =>
      (brokers[broker] as Stubs).ask(method, request, { metadata }),
    open: (method: string, request?: object, broker = 0) => (brokers[broker] as Stubs).open(method, request, metadata),
    grant: (...more: string[]) => ask("SecurityService.ChangeRules", { add: rulesOf(more) }),
    withdraw: (...fewer: string[]) => ask("SecurityService.ChangeRules", { remove: rulesOf(fewer) }),
  };
}

const methodExamples = (id: number) => allExamples(id).filter(([method]) => isInstalled(method));
const DENIED = { reason: "PERMISSION_DENIED" };
const textOf = (value: unknown): string =>
  value instanceof QuireError ? `${value.reason} ${value.message}` : JSON.stringify(value);
const auditLines = () => [1, 2, 3].flatMap((nodeId) => cluster.logOf(nodeId)).filter(({ part }) => part === "audit");
/** Returns the index of the broker that leads partition 0. */
const leaderOf = async (name: string): Promise<number> =>
  (await ask("AdminService.GetTopic", { name })).topic.partitionStates[0].leaderNodeId - 1;

test("there is an example for every unary method", () => {
  const unary = [...allMethods].filter(
    ([path, row]) => path.startsWith("/quire.v1.") && !("steps" in row) && !/\/(Watch|Follow)/.test(path),
  );
  assert.deepEqual(
    new Set(methodExamples(0).map(([method]) => method)),
    new Set(unary.map(([path]) => path.slice("/quire.v1.".length).replace("/", "."))),
  );
});

test("every broker refuses a call that lacks any one of its permissions", async () => {
  const cases = methodExamples(namedId).flatMap(([method, request, needs]) =>
    needs.map((lacking) => ({ method, request, needs, lacking })),
  );
  // Many cases need the same permissions, and none of their calls changes anything.
  const users = new Map<string, ReturnType<typeof userWith>>();
  const sharedUserWith = (permissions: string[]): ReturnType<typeof userWith> => {
    return users.getOrInsertComputed(permissions.join(), () => userWith(...permissions));
  };
  const check = async ({ method, request, needs, lacking }: (typeof cases)[number]): Promise<void> => {
    const user = await sharedUserWith(needs.filter((need) => need !== lacking));
    const [operation, resource, name = ""] = lacking.split(" ");
    // A name is not revealed to a user who has sent only its id.
    const isHidden =
      /queueId|"1\.0\.1\.0"/.test(JSON.stringify(request)) || (resource === "producer" && !("name" in request));
    const refusal = { ...DENIED, details: { user: user.name, operation, resource, name: isHidden ? "" : name } };
    await Promise.all(
      [0, 1, 2].map((broker) =>
        assert.rejects(user.ask(method, request, broker), refusal, `${method} without ${lacking}`),
      ),
    );
  };
  while (cases.length > 0) await Promise.all(cases.splice(0, 8).map(check));
});

test("the listed permissions are enough at every broker, including the one to which a request is forwarded", async () => {
  const examples = await Promise.all(
    methodExamples(namedId).map(async ([method, request, needs]) => ({
      method,
      request,
      user: await userWith(...needs),
    })),
  );
  for (const { method, request, user } of examples) {
    for (const broker of [0, 1, 2]) {
      const outcome = textOf(await user.ask(method, request, broker).catch((error: unknown) => error));
      assert.doesNotMatch(outcome, /may not|INVALID_|INTERNAL|CREDENTIALS_/, method);
    }
    assert.deepEqual(
      auditLines().filter((line) => line["event"] === "denied" && line["user"] === user.name),
      [],
      method,
    );
  }
});

test("a broker authorizes a forwarded request again, and a client cannot claim to be forwarded for somebody else", async () => {
  const [user, other] = [await userWith(), await userWith("read topic shop")];
  const forwardedFor = (name: string) => ({ "quire-forwarded": "1", "quire-caller-principal-bin": Buffer.from(name) });
  const { brokers: described } = await ask("ClusterService.DescribeCluster", {});
  const peer = new Stubs(described[await leaderOf("shop")].peerAddress);
  try {
    await peer.ask("FetchService.Fetch", { topic: "shop" }, { metadata: forwardedFor(other.name) });
    await assert.rejects(
      peer.ask("FetchService.Fetch", { topic: "shop" }, { metadata: forwardedFor(user.name) }),
      DENIED,
    );
  } finally {
    peer.close();
  }
  await assert.rejects(
    (brokers[0] as Stubs).ask(
      "FetchService.Fetch",
      { topic: "shop" },
      { metadata: { ...user.metadata, ...forwardedFor(other.name) } },
    ),
    DENIED,
  );
});

test("lists and descriptions leave out what the user may not see", async () => {
  for (const topic of ["shop", "secret"])
    await ask("QueueService.SetSchedule", {
      schedule: { topic, name: "s", everyMs: 86_400_000, value: Buffer.from("x") },
    });
  const user = await userWith("describe topic shop", "describe group billing", "describe group mailer");
  const lists = [
    ...[
      "ClusterService.GetMetadata",
      "AdminService.ListTopics",
      "GroupService.ListGroups",
      "GroupService.DescribeGroup",
      "QueueService.ListQueues",
    ],
    ...[
      "QueueService.ListSchedules",
      "StatisticsService.ListTopicStatistics",
      "StatisticsService.ListGroupStatistics",
      "StatisticsService.ListQueueStatistics",
    ],
  ];
  for (const method of lists) {
    const request = method.endsWith("DescribeGroup") ? { group: "billing" } : {};
    await until(`${method} for the administrator`, async () => textOf(await ask(method, request)).includes('"secret"'));
    const text = textOf(await user.ask(method, request));
    assert.deepEqual([text.includes('"shop"'), text.includes("secret")], [true, false], method);
  }
  assert.ok(
    (await user.ask("QueueService.ListSchedules", {})).schedules.every(({ value }: Message) => value === undefined),
  );
  assert.deepEqual(
    (await user.ask("SecurityService.ListUsers", {})).users.map(({ name }: Message) => name),
    [user.name],
  );
});

test("a refusal names what an id stands for only in the audit log, and to a user who may see it", async () => {
  const refusalsOf = async (user: Awaited<ReturnType<typeof userWith>>): Promise<string> => {
    const calls = [
      user.ask("QueueService.Settle", { results: [{ token: "1.0.1.0" }] }),
      user.ask("TransactionService.RegisterProducer", { namedProducerId: namedId }),
    ];
    const errors: QuireError[] = await Promise.all(calls.map((call) => call.catch((error) => error)));
    return JSON.stringify(errors.map(({ message, details }) => [message, details]));
  };
  const user = await userWith();
  await until("the line", async () => {
    assert.doesNotMatch(await refusalsOf(user), /mailer|shop|till/);
    return auditLines().some((line) => line["user"] === user.name && line["name"] === "mailer");
  });
  assert.doesNotMatch(await refusalsOf(await userWith("read group *")), /shop/);
  assert.match(await refusalsOf(await userWith("describe group mailer", "describe producer till")), /mailer.*till/);
});

test("a name that looks like a prefix is refused without a search of all rules", async () => {
  const user = await userWith();
  await assert.rejects(user.ask("ClusterService.GetMetadata", { topics: ["shop", "sh*"] }), { reason: "INVALID_NAME" });
});

test("a watcher of the metadata learns only of its topics, and gets a new snapshot when its rules change", async () => {
  const user = await userWith("describe topic watched*");
  const stream = user.open("ClusterService.WatchMetadata", {});
  assert.deepEqual((await stream.next()).snapshot.topics, []);
  for (const name of ["unseen", "watched"]) await admin.topic(name).create({ partitions: 1 });
  await stream.until(() => textOf(stream.received).includes("watched"));
  assert.doesNotMatch(textOf(stream.received), /unseen|shop/);
  await user.grant("read topic shop");
  await stream.until(() => stream.received.some(({ snapshot }) => snapshot?.topics.length === 2));
  stream.call.cancel();
});

test("on a Produce stream a forbidden batch fails alone, also after a change of the rules", async () => {
  const user = await userWith("write topic shop");
  await admin.topic("shop").send("a record", { partition: 0 });
  const [fetched] = (
    await ask("FetchService.Fetch", {
      topic: "shop",
      offset: (await admin.topic("shop").send("last", { partition: 0 })).offset,
    })
  ).batches;
  const stream = user.open("ProduceService.Produce", undefined, await leaderOf("shop"));
  const produce = async (topic: string): Promise<string> => {
    stream.send({
      batches: [
        { topic, batch: { ...fetched, baseOffset: 0, term: 0, producerId: 0, producerEpoch: 0, baseSequence: 0 } },
      ],
    });
    const [{ error }] = (await stream.next()).results;
    return error === null ? "written" : fromStatus(error).reason;
  };
  assert.deepEqual([await produce("secret"), await produce("shop")], ["PERMISSION_DENIED", "written"]);
  await user.withdraw("write topic shop");
  await until("the refusal", async () => (await produce("shop")) === "PERMISSION_DENIED");
  await user.grant("write topic shop");
  await until("the permission", async () => (await produce("shop")) === "written");
  stream.call.cancel();
});

test("on a Send stream a forbidden request fails alone, and no user may write with the broker's producer id", async () => {
  const user = await userWith("write topic shop");
  const stream = user.open("ProduceService.Send");
  const records = [{ value: Buffer.from("1") }];
  const send = (topic: string) => {
    stream.send({ topic, partition: 0, records });
    return stream.next();
  };
  assert.equal(fromStatus((await send("secret")).error).reason, "PERMISSION_DENIED");
  const [{ offset }] = (await send("shop")).records;
  const [{ producerId }] = (await ask("FetchService.Fetch", { topic: "shop", offset })).batches;
  await assert.rejects(
    user.ask("ProduceService.Append", { topic: "shop", partition: 0, records, producerId, producerEpoch: 1_000 }),
    DENIED,
  );
  await user.withdraw("write topic shop");
  await until("the refusal", async () => (await send("shop")).error !== null);
  stream.call.cancel();
});

test("on a Subscribe stream a forbidden subscription ends alone, also in the middle", async () => {
  const user = await userWith("read topic shop");
  const stream = user.open("FetchService.Subscribe", undefined, await leaderOf("shop"));
  const endOf = async (id: number): Promise<string> => {
    await stream.until(() => stream.received.some(({ end }) => end?.subscriptionId === id));
    return fromStatus(stream.received.find(({ end }) => end?.subscriptionId === id).end.error).reason;
  };
  for (const [at, topic] of ["secret", "shop"].entries())
    stream.send({ add: { subscriptionId: at + 1, topic, position: { named: 2 } } });
  assert.equal(await endOf(1), "PERMISSION_DENIED");
  await stream.until(() => stream.received.some(({ started }) => started?.subscriptionId === 2));
  await user.withdraw("read topic shop");
  assert.deepEqual([await endOf(2), stream.ended], ["PERMISSION_DENIED", undefined]);
  stream.call.cancel();
});

test("members, workers, watchers of jobs and waiting readers need their permissions from the start to the end", async () => {
  const user = await userWith("read group *");
  const join = (subscription: object, broker: number) => {
    const stream = user.open("GroupService.Join", undefined, broker);
    stream.send({ enter: { group: "members", memberId: "m", ...subscription } });
    return stream;
  };
  const openAll = () => {
    const work = user.open("QueueService.Work");
    work.send({ open: { queueId: 1, workerId: "w" }, ping: 1 });
    return [
      work,
      user.open("QueueService.WatchJobs", { queueId: 1 }),
      ...[0, 1, 2].map((broker) => join({ topics: ["shop"] }, broker)),
    ];
  };
  for (const stream of openAll()) await stream.endsWith("PERMISSION_DENIED");
  await user.grant("read topic shop");
  for (const broker of [0, 1, 2])
    await until("the rule", async () => (await user.ask("SecurityService.GetCaller", {}, broker)).rules.length === 2);
  await join({ pattern: "sh*p" }, 0).endsWith("PERMISSION_DENIED");
  const opened = openAll();
  const isSettled = ({ received, ended }: (typeof opened)[number]) =>
    ended !== undefined || received.some(({ step }) => step !== "heartbeat");
  await until("the streams", () => opened.every(isSettled));
  // Only the coordinator of the group admits the member.
  const admitted = opened.filter(({ ended }) => ended === undefined);
  assert.equal(admitted.length, 3);
  const waiting = assert.rejects(
    user.ask("FetchService.Fetch", { topic: "shop", minBytes: 1_000_000, maxWaitMs: 20_000 }),
    DENIED,
  );
  await user.withdraw("read topic shop");
  for (const stream of admitted) await stream.endsWith("PERMISSION_DENIED");
  await waiting;
});

test("Consume creates no group for a user who may not read, and its member leaves when a permission is withdrawn", async () => {
  const user = await userWith("read group consumed");
  const open = (fields: object = {}) => {
    const stream = user.open("GroupService.Consume");
    stream.send({ open: { topics: ["shop"], group: "consumed", memberId: "a", sessionTimeoutMs: 600_000, ...fields } });
    return stream;
  };
  await open().endsWith("PERMISSION_DENIED");
  await assert.rejects(admin.groups().describe("consumed"), { reason: "GROUP_NOT_FOUND" });

  await user.grant("read topic shop");
  await open({ topics: [], pattern: "s*" }).endsWith("PERMISSION_DENIED");
  await open({ held: [{ processed: { topic: "secret", generation: 1, offset: 1 } }] }).endsWith("INVALID_FIELD");
  const stream = open();
  await stream.until(() => stream.received.some(({ assigned }) => assigned.length > 0));
  await user.withdraw("read topic shop");

  await stream.endsWith("PERMISSION_DENIED");
  await until("the member has left", async () => (await admin.groups().describe("consumed")).members === 0);
});

test("StreamJobs creates no group for a user who may not work, and ends when a permission is withdrawn", async () => {
  const user = await userWith("read group streamed");
  await admin.topic("errands").create({ partitions: 3 });
  const open = () => {
    const stream = user.open("QueueService.StreamJobs");
    stream.send({ open: { topic: "errands", group: "streamed" } });
    return stream;
  };
  await open().endsWith("PERMISSION_DENIED");
  await assert.rejects(admin.topic("errands").queue("streamed").describe(), { reason: "GROUP_NOT_FOUND" });

  await user.grant("read topic errands");
  const stream = open();
  await stream.next();
  await user.withdraw("read topic errands");

  await stream.endsWith("PERMISSION_DENIED");
});

test("the token of a deleted queue group does not fail the other results of a Settle call", async () => {
  const user = await userWith("read group *", "read topic chores");
  await admin.topic("chores").create({ partitions: 1 });
  await admin.topic("chores").send("sweep");
  const results: object[] = [];
  for (const group of ["deleted", "kept"]) {
    const { jobs } = await user.ask("QueueService.Take", { topic: "chores", group, maxWaitMs: 10_000 });
    results.push({ token: jobs[0].token });
  }
  await ask("QueueService.DeleteQueue", { topic: "chores", group: "deleted" });

  const { verdicts } = await user.ask("QueueService.Settle", { results });

  assert.deepEqual(
    verdicts.map(({ error }: Message) => (error ? fromStatus(error).reason : "accepted")),
    ["GROUP_NOT_FOUND", "accepted"],
  );
});

test("no user writes with the producer id of another one, or with one that a named producer could get", async () => {
  const [owner, other] = [
    await userWith("write topic shop"),
    await userWith("all topic *", "all group *", "all producer *"),
  ];
  const records = [{ value: Buffer.from("1") }];
  const stream = other.open("ProduceService.Produce", undefined, await leaderOf("shop"));
  const [batch] = (
    await ask("FetchService.Fetch", {
      topic: "shop",
      offset: (await admin.topic("shop").send("last", { partition: 0 })).offset,
    })
  ).batches;
  const { producerId: first } = await owner.ask("ProduceService.InitProducer", { count: 3 }, 1);
  for (const broker of [0, 1, 2]) {
    const write = { topic: "shop", partition: 0, records, producerId: first + broker };
    await assert.rejects(other.ask("ProduceService.Append", { ...write, producerEpoch: 5 }, broker), {
      ...DENIED,
      message: /was not issued to user/,
    });
    stream.send({
      batches: [
        {
          topic: "shop",
          batch: { ...batch, baseOffset: 0, term: 0, producerId: write.producerId, producerEpoch: 5, baseSequence: 0 },
        },
      ],
    });
    assert.equal(fromStatus((await stream.next()).results[0].error).reason, "PERMISSION_DENIED");
    await owner.ask("ProduceService.Append", write, broker);
    await owner.ask("TransactionService.Transact", { topics: [{ topic: "shop", partition: 0, records }] }, broker);
  }
  stream.call.cancel();
  const { producerId } = await owner.ask("TransactionService.RegisterProducer", {});
  await assert.rejects(
    other.ask("ProduceService.Append", { topic: "shop", partition: 0, records, producerId, transactional: true }),
    DENIED,
  );
  const progress = { offsets: [{ group: "billing", topic: "shop", generation: 1, offset: 1 }] };
  await assert.rejects(other.ask("TransactionService.AddProgress", { producerId, epoch: 9, progress }), DENIED);
  await assert.rejects(
    other.ask("ProduceService.Append", { topic: "shop", partition: 0, records, producerId: 2 ** 30 }),
    { reason: "NOT_READY" },
  );
});

test("only its owner and users who may alter the cluster can end a transaction", async () => {
  const [owner, other, operator] = [
    await userWith("write topic shop"),
    await userWith("all topic *"),
    await userWith("alter cluster"),
  ];
  const { producerId } = await owner.ask("TransactionService.RegisterProducer", { timeoutMs: 600_000 });
  const write = {
    topic: "shop",
    partition: 0,
    records: [{ value: Buffer.from("1") }],
    producerId,
    transactional: true,
  };
  const commit = {
    producerId,
    commit: true,
    participants: [(await owner.ask("ProduceService.Append", write)).participant],
  };
  for (const broker of [0, 1, 2]) {
    for (const request of [commit, { producerId }])
      await assert.rejects(other.ask("TransactionService.EndTransaction", request, broker), DENIED);
  }
  const stream = other.open("TransactionService.EndTransactions");
  stream.send({ request: commit });
  assert.equal(fromStatus((await stream.next()).error).reason, "PERMISSION_DENIED");
  stream.call.cancel();
  assert.equal((await owner.ask("TransactionService.EndTransaction", commit)).committed, true);
  assert.equal((await operator.ask("TransactionService.EndTransaction", { producerId, epoch: 1 })).committed, false);
});

test("the audit log has one change for each request that ends the transaction of another user, and none for a producer's own", async () => {
  const [owner, operator] = [await userWith("write topic shop"), await userWith("alter cluster", "write topic shop")];
  const begin = async (user: typeof owner) => {
    const { producerId } = await user.ask("TransactionService.RegisterProducer", { timeoutMs: 600_000 });
    const write = {
      topic: "shop",
      partition: 0,
      records: [{ value: Buffer.from("1") }],
      producerId,
      transactional: true,
    };
    return { producerId, participants: [(await user.ask("ProduceService.Append", write)).participant] };
  };
  await operator.ask("TransactionService.EndTransaction", { ...(await begin(operator)), commit: true });
  const stream = operator.open("TransactionService.EndTransactions");
  const expected: unknown[] = [];
  for (const method of ["EndTransactions", "EndTransaction"]) {
    for (const fields of [{ commit: true }, {}, { participants: [] }]) {
      const request = { ...(await begin(owner)), ...fields };
      if (method === "EndTransaction") await operator.ask("TransactionService.EndTransaction", request);
      else {
        stream.send({ request });
        assert.equal((await stream.next()).error, null);
      }
      expected.push([`/quire.v1.TransactionService/${method}`, request.producerId, "OK"]);
    }
  }
  stream.call.cancel();

  const changes = (): Message[] =>
    auditLines().filter((line) => line["event"] === "change" && line["user"] === operator.name);
  await until("the last line", () =>
    changes().some(({ object }) => object.producerId === (expected.at(-1) as unknown[])[1]),
  );
  assert.deepEqual(
    changes().map(({ method, object, outcome }) => [method, object.producerId, outcome]),
    expected,
  );
});

test("a user changes its own password only after logging in with one, and never its roles", async () => {
  const user = await userWith();
  const change = { name: user.name, password: "my second password" };
  await assert.rejects(user.ask("SecurityService.SetUser", change), DENIED);
  await ask("SecurityService.SetUser", { name: user.name, password: "my first password" });
  const metadata = { authorization: `Basic ${btoa(`${user.name}:my first password`)}` };
  const withPassword = (method: string, request: object) =>
    (brokers[0] as Stubs).ask(`SecurityService.${method}`, request, { metadata });
  await assert.rejects(withPassword("SetUser", { ...change, roles: { names: ["ops"] } }), DENIED);
  await withPassword("CreateToken", {});
  await withPassword("SetUser", change);
});

test("the audit log has logins, refusals and changes with user, address and object, and neither secrets nor records", async () => {
  const user = await userWith("create topic audited");
  await user.ask("AdminService.CreateTopic", { topic: { name: "audited", partitions: 1 } });
  // Earlier tests may have used up the lines for refusals in this second.
  const own = () => auditLines().filter((line) => line["user"] === user.name);
  await until("the line", async () => {
    await assert.rejects(user.ask("AdminService.DeleteTopic", { name: "audited" }), DENIED);
    return own().some(({ event }) => event === "denied");
  });
  const [login, change, denied] = ["login", "change", "denied"].map(
    (event): Message => own().find((line) => line["event"] === event),
  );
  for (const line of [login, change, denied]) assert.match(line.address, /^127\.0\.0\.1:\d+$/);
  assert.deepEqual(
    [change.method, change.object.topic.name, change.outcome],
    ["/quire.v1.AdminService/CreateTopic", "audited", "OK"],
  );
  assert.deepEqual([denied.operation, denied.resource, denied.name], ["delete", "topic", "audited"]);
  const logs = textOf([1, 2, 3].map((nodeId) => cluster.logOf(nodeId)));
  for (const hidden of [
    user.secret,
    "long password",
    "first password",
    "second password",
    "a record",
    '"type":"Buffer"',
  ])
    assert.ok(!logs.includes(hidden), hidden);
});
