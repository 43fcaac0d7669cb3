import { inMix, type Mutant, mutantsOf } from "../../../../simulation/mutants/mutant.ts";

const mutant = mutantsOf("rocketmq");

const DRAFT = "protocols/rocketmq/service/groups/group-draft.ts";
const COORDINATED = "protocols/rocketmq/service/groups/coordinated-group.ts";
const DELAYS = "protocols/rocketmq/service/delays/";
const CONSUME = "protocols/rocketmq/listener/remoting/consume/";
const ANCESTORS = `${CONSUME}await-ancestors.ts`;
const TRANSACTIONS = "protocols/rocketmq/listener/remoting/transactions.ts";

/** Mistakes in the Remoting listener, and in the services that it uses. Only even seeds find them. */
export const remotingMutants: readonly Mutant[] = [
  mutant("a Remoting lock is granted although another member has it", [DRAFT, "owner !== memberId", "false"]),
  mutant("a new coordinator ends all Remoting locks at once", [
    COORDINATED,
    "new GroupTimes(clock.monotonicMs())",
    "new GroupTimes(-1e9)",
  ]),
  mutant("a Remoting lock ends with the connection of its member", [DRAFT, "locking.has(memberId)", "false"]),
  mutant("a delayed Remoting message is appended without finishing its job", [
    `${DELAYS}move-lease.ts`,
    "{ offsets: [], jobs }",
    "{ offsets: [], jobs: [] }",
  ]),
  mutant("the time of a delayed Remoting message is rounded down to seconds", [
    `${DELAYS}hold.ts`,
    "Math.ceil(dueMs)",
    "Math.floor(dueMs / 1000) * 1000",
  ]),
  mutant("a repeated Remoting pull skips the messages of its lost answer", [
    `${CONSUME}queue-cursor.ts`,
    "offset >= this.#takenTo",
    "true",
  ]),
  mutant("a full Remoting pull skips to the end of its queue", [
    `${CONSUME}pull.ts`,
    "answerOf(ResponseCode.SUCCESS, cursor.position, cursor, messages)",
    "answerOf(ResponseCode.SUCCESS, cursor.latest, cursor, messages)",
  ]),
  mutant("a repeated Remoting transaction is a second message", [
    TRANSACTIONS,
    "{ ...half, identity }",
    "{ ...half, identity: [routing.random.uuid()] }",
  ]),
  mutant("an unknown outcome commits a Remoting transaction", [TRANSACTIONS, "OUTCOMES[type]", "OUTCOMES[type || 8]"]),
  mutant("any Remoting client is asked about a transaction", [
    "protocols/rocketmq/listener/remoting/producers.ts",
    "this.groups.has(producerGroup)",
    "true",
  ]),
  inMix(
    ["producer", "growth", "remoting broadcast"],
    mutant("a broadcasting consumer begins a child at its end", [ANCESTORS, "areNew.includes(false)", "false"]),
  ),
  inMix(
    ["producer", "growth", "remoting broadcast", "remoting pull"],
    mutant("a consumer without commits gets a child before its parent", [
      ANCESTORS,
      "return wait === undefined;",
      "return true;",
    ]),
  ),
  inMix(
    ["producer", "growth", "remoting pull"],
    mutant("a pull consumer that stores its start never gets a child", [
      ANCESTORS,
      'kind === "push" ||',
      'kind === "push" || wait.hasOffset ||',
    ]),
  ),
];
