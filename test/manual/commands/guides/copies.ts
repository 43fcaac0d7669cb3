/** The pages that copy a cluster's data or definitions elsewhere. */
import { S3mini } from "s3mini";
import { S3Server } from "../../../support/s3-server.ts";
import { DEV_IS_READY, launch, openBroker, PASSWORD, SERVING, secureBroker, UNTIL_COMPLETE } from "../machines.ts";
import { check, checkSoon, type Guide, given, interrupt, run, type Step, save, start, watch } from "../steps.ts";

const AMAZON = "https://s3.eu-west-1.amazonaws.com";

/** Starts MinIO with a bucket, and sets `$endpoint`, `$key` and `$secret`. It ends with the page's namespaces. */
const objectStore = (bucket: string): Step =>
  given(`an S3 server with the bucket ${bucket}`, async (reader) => {
    const { endpoint, environment } = await S3Server.start();
    const { AWS_ACCESS_KEY_ID: accessKeyId = "", AWS_SECRET_ACCESS_KEY: secretAccessKey = "" } = environment;
    const store = new S3mini({ accessKeyId, secretAccessKey, endpoint: `${endpoint}/${bucket}`, region: "us-east-1" });
    if (!(await store.bucketExists())) await store.createBucket();
    await reader.run(`endpoint=${endpoint} key=${accessKeyId} secret=${secretAccessKey}`);
  });

const HUNDRED_ORDERS = "quire topic create orders && seq 100 | quire produce orders";
const countOrders = (flags = ""): string => `quire consume orders --to-end ${flags} 2>&- | wc -l`;
const AT_NEW_BROKER = "--brokers new-1:9701";

export const backup: Guide = {
  page: "docs/operate/backup.md",
  needs: ["minio"],
  steps: [
    openBroker(),
    given("records", HUNDRED_ORDERS),
    run("quire backup create /mnt", { prints: /\b100 records/ }),
    given("another topic", "quire topic create notes && seq 7 | quire produce notes"),
    // The seven records take less than 200 bytes, and the hundred more than 800.
    run("quire backup create /mnt", { prints: /107 records.*Wrote 1?\d\d B/ }),
    run("quire backup list", { prints: / 100 [\s\S]* 107 / }),
    run("quire backup verify", { prints: /is intact: 2 chunks/ }),
    run("quire backup prune"),
    check("both backups are kept", "quire backup list mnt/backups/quire", / 100 [\s\S]* 107 /),
    objectStore("backups"),
    run("export AWS_ENDPOINT_URL_S3", { replace: { [AMAZON]: "$endpoint" } }),
    run("export AWS_ACCESS_KEY_ID", { replace: { "ID=…": "ID=$key", "KEY=…": "KEY=$secret" } }),
    run("quire backup create s3://"),
    check("the bucket has the backup", "quire backup verify s3://backups/quire", /is intact: 2 chunks/),
    interrupt("the broker"),
    given(
      "a new cluster",
      launch("the new broker", "quire server --data-folder new --listen new-1:9701", SERVING),
      `${UNTIL_COMPLETE} ${AT_NEW_BROKER}`,
    ),
    run("new-1:9701 --dry-run", { prints: /orders/ }),
    check("the dry run creates no topic", `quire topic describe orders ${AT_NEW_BROKER}`, /orders/, { exitCode: 4 }),
    run("quire restore /mnt/backups/quire --brokers new-1:9701"),
    check("the records are back", countOrders(AT_NEW_BROKER), /^100$/m),
  ],
};

export const clusterFile: Guide = {
  page: "docs/operate/cluster-file.md",
  steps: [
    secureBroker("broker-1.example", "--amqp --mqtt --kafka"),
    given("a topic", "quire topic create notes"),
    run("quire export >"),
    check("the export has the topic", "cat cluster.yaml", /name: notes/),
    check("the cluster matches its export", "quire apply cluster.yaml --check", /nothing|no changes|matches/i),
    save("queueGroups:", "cluster.yaml"),
    given("the password", `export SHOP_PASSWORD='${PASSWORD}'`),
    run("cluster.yaml --dry-run", { prints: /orders/ }),
    check("the dry run changes nothing", "quire apply cluster.yaml --check", /orders/, { exitCode: 7 }),
    run("quire apply cluster.yaml"),
    check("the cluster matches the file", "quire apply cluster.yaml --check", /nothing|no changes|matches/i),
    check("an omitted topic stays", "quire topic list", /notes[\s\S]*orders +6 [\s\S]*sensors/),
  ],
  omissions: [
    { marks: ["helm upgrade", "kubectl"], reason: "needs Kubernetes; the Job is only rendered", suite: "packages" },
  ],
};

const createUser = (name: string): string =>
  `echo '${PASSWORD}' | quire user create ${name} && quire rule allow ${name} all --cluster --topic '*' --group '*'`;

export const mirror: Guide = {
  page: "docs/operate/mirror.md",
  steps: [
    secureBroker("main-1"),
    given("a user and records", createUser("alice"), "cp ca.crt main-ca.crt", HUNDRED_ORDERS),
    given("a queue group", "quire queue create amqp --topic orders"),
    secureBroker("standby-1", "--amqp"),
    given("a user", createUser("alice"), "cp ca.crt standby-ca.crt", "unset QUIRE_PROFILE"),
    run("--profile main --brokers", { input: PASSWORD }),
    run("--profile standby --brokers", { input: PASSWORD }),
    start("--source-profile main", { prints: /caught up/ }),
    given("more records", "seq 7 | quire produce orders --profile main"),
    checkSoon("the standby has all records", countOrders("--profile standby"), /^107$/m),
    interrupt("--source-profile main"),
    given("a failover", "export QUIRE_PROFILE=$PWD/standby-1/user-admin/profile.yaml"),
    run("quire amqp queue create"),
    check("the copy is a queue with its messages", "quire amqp queue list", /\borders +classic +107 /),
    interrupt("main-1"),
    interrupt("standby-1"),

    // The Kafka port of another cluster stands in for Kafka. The suite `clients` mirrors from a real one.
    secureBroker("kafka-1", "--kafka-port-base 9093"),
    given("a user and records", createUser("mirror"), HUNDRED_ORDERS),
    secureBroker("quire-1", "--kafka"),
    given(
      "a profile, and trust in the source's authority",
      createUser("alice"),
      "unset QUIRE_PROFILE",
      `echo '${PASSWORD}' | quire login alice --profile new --brokers quire-1:9701 --ca-file quire-1/authority/ca.crt`,
      "export QUIRE_SOURCE_CA_FILE=kafka-1/authority/ca.crt",
    ),
    run("export QUIRE_SOURCE_TLS", { replace: { "…": `'${PASSWORD}'` } }),
    watch("--source-kafka", { prints: /caught up/ }),
    check("the target has all records", countOrders("--profile new"), /^100$/m),
  ],
};

const partitionState = (topic: string, filter: string): string =>
  `quire topic describe ${topic} --json | jq '.partitionStates[0] | ${filter}'`;

const TIERED_BROKER = "quire server --config tiering.yaml --tiering-upload-after-ms 1s";
const AWS_VARIABLES = "export AWS_ACCESS_KEY_ID=$key AWS_SECRET_ACCESS_KEY=$secret";

export const tieredStorage: Guide = {
  page: "docs/operate/tiered-storage.md",
  needs: ["minio"],
  steps: [
    given("quire dev --tiered is running", launch("quire dev", "quire dev --tiered", DEV_IS_READY)),
    run("quire topic create numbers"),
    run("seq 500000", { prints: /500,000 records/ }),
    watch("quire topic describe numbers", { prints: /in the store/ }),
    checkSoon(
      "the records leave the disks",
      partitionState("numbers", "(.logBytes | numbers) < .tier.storedBytes / 2"),
      /^true$/m,
    ),
    run("quire consume numbers", { prints: /^1\n2\n(\d\n){7}10\n/ }),
    interrupt("quire dev"),

    objectStore("history"),
    save("tiering:", "tiering.yaml", { replace: { [AMAZON]: "$endpoint" } }),
    given(
      "a broker with these settings",
      'sed -i "s|[$]endpoint|$endpoint|" tiering.yaml',
      AWS_VARIABLES,
      launch("the broker", TIERED_BROKER, SERVING),
      UNTIL_COMPLETE,
      HUNDRED_ORDERS,
    ),
    run("--local-retention 6h"),
    checkSoon("the records reach the store", partitionState("orders", ".tier.objects > 0"), /^true$/m),
    given(
      "a backup with a group",
      "quire queue create billing --topic orders",
      "quire backup create mnt/backups/quire",
    ),
    interrupt("the broker"),
    given("a new cluster", launch("the new broker", `${TIERED_BROKER} --data-folder new`, SERVING), UNTIL_COMPLETE),
    run("--take-over --dry-run", { prints: /orders/ }),
    check("the dry run creates no topic", "quire topic describe orders", /orders/, { exitCode: 4 }),
    run("quire restore --attach --take-over"),
    check("the records are readable", countOrders(), /^100$/m),
    run("quire restore /mnt"),
    check("the backup adds the group", "quire queue list", /billing/),
    check("the topic accepts records", `seq 7 | quire produce orders && ${countOrders()}`, /^107$/m),
  ],
};
