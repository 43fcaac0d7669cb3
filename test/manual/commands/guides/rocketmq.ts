import { idOfDead, leaveUndecided, QUICK_CHECKS } from "../half-messages.ts";
import { DEV_IS_READY, FIRST, secureBroker } from "../machines.ts";
import { check, checkSoon, type Guide, given, interrupt, run, start } from "../steps.ts";

export const rocketmq: Guide = {
  page: "docs/move-in/rocketmq.md",
  steps: [
    given("short waits for a producer's decision", QUICK_CHECKS),
    start("quire dev --rocketmq", { prints: DEV_IS_READY }),
    check(
      "the ports are open",
      "for port in 9876 9877 9878 8081 8082 8083; do : > /dev/tcp/127.0.0.1/$port && echo open; done",
      /^(open\n){6}$/,
    ),
    run("quire topic create Payments"),
    run("quire queue create Ledger"),
    check("the group has these settings", "quire queue describe Ledger", /^(?=[\s\S]*order +by key)[\s\S]*DLQ\.Ledger/),
    run("quire topic create Orders", { prints: /8 partitions/ }),
    check(
      "the topic takes a message of 3 MiB",
      "head -c 3145728 /dev/zero | tr '\\0' x | quire produce Orders && quire consume Orders --to-end 2>&- | wc -c",
      /^3145729$/m,
    ),
    given("a producer that does not decide", leaveUndecided("order 17")),
    checkSoon("its message becomes dead", `id=$(${idOfDead("order 17")}); echo "$id"`, /^\w+-\w+$/m),
    run("quire half-message list orders", { prints: /dead .*order 17/ }),
    run("quire half-message commit", { replace: { ID: "$id" } }),
    check("the message is in the topic", "quire consume orders --to-end", /^order 17$/m),
    interrupt("quire dev --rocketmq"),

    secureBroker(FIRST, "--rocketmq"),
    run("quire user create shop"),
    run("shop write"),
    run("shop read"),
    run("--access-key", { prints: /access key[\s\S]*secret/i }),
    check(
      "the rules are stored",
      "quire rule list",
      /read +group +Billing\n.*read +topic +orders\n.*write +topic +orders/,
    ),
  ],
  omissions: [
    {
      marks: ["java -Dtls.enable"],
      reason: "needs a Java program; the other suite turns TLS on in code, not with these properties",
      suite: "clients",
    },
  ],
};
