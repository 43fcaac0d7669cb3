/** The pages in docs/build. */
import { until } from "../../../support/until.ts";
import { openBroker, withClient, write } from "../machines.ts";
import { check, checkSoon, type Guide, given, interrupt, run, start, watch } from "../steps.ts";

export const http: Guide = {
  page: "docs/build/http.md",
  needs: ["curl"],
  steps: [
    openBroker("--http-api on"),
    run("quire topic create emails"),
    run("url=http://localhost:9601/v1/topics/emails"),
    run("Idempotency-Key", { prints: /^{"partition":0,"offset":0}$/m }),
    run("/batches", { prints: /"offset":1/ }),
    // A retry with the same key gets the first offset.
    run("Idempotency-Key", { prints: /^{"partition":0,"offset":0[,}]/ }),
    run("records?from=earliest", { prints: /^{"to": "ada@example.com"}\n{"to": "bob@example.com"}\n$/ }),
    given("a job that is not valid", "echo nonsense | quire produce emails"),
    run("url=http://localhost:9601/v1"),
    start("while true", { prints: /sending to ada@example.com\nsending to bob@example.com/ }),
    checkSoon("the worker fails the bad job", "quire queue dead list mailer", /the job is not valid/),
    check("the worker finishes the others", "quire queue describe mailer --json | jq .totals.done", /^2$/m),
    interrupt("while true", 130),
  ],
};

const createJobs = withClient(async (quire) => {
  const emails = quire.topic("emails");
  const reports = quire.topic("reports");
  for (const topic of [emails, reports]) await topic.create({ partitions: 1 });
  await emails.send("failing");
  await emails.send("rejected");
  await emails.send("reminder", { jobId: "remind-7", delayMs: 600_000 });
  await reports.send({ month: "2026-11" }, { jobId: "november" });
  await reports.work("renderer", () => ({ url: "november.pdf" }), { keepFinished: { ms: 3_600_000 } });
  await reports.queue("renderer").result("november");
  await emails.work(
    "mailer",
    (value, job) => {
      if (value === "failing") throw new Error("the mail server is down");
      return job.deadLetter("no recipient");
    },
    { retries: { delayMsMin: 1_800_000 } },
  );
  await until(async () => {
    const { dead, retrying } = await emails.queue("mailer").describe();
    return dead === 1 && retrying === 1;
  });
});

export const jobs: Guide = {
  page: "docs/build/jobs.md",
  steps: [
    openBroker(),
    given("a retrying, a dead, a delayed and a finished job", createJobs),
    watch("quire queue describe mailer", { prints: /emails/ }),
    run("--state retrying", { prints: /NEXT.*\n.*the mail server is down/ }),
    run("quire queue job renderer", { prints: /november\.pdf/ }),
    run("quire queue reschedule"),
    check("the job is due in two hours", "quire queue job mailer --id remind-7", /in (2(\.0)? h|120 min)/),
    run("quire queue dead retry", { prints: /\b1 / }),
    check("the dead letter waits again", "quire queue describe mailer --json | jq -c '[.dead, .waiting]'", /\[0,1]/),
  ],
};

const orderSchema = (properties: object): string =>
  JSON.stringify({ type: "object", properties, required: ["id"], additionalProperties: false });

export const schemas: Guide = {
  page: "docs/build/schemas.md",
  steps: [
    given(
      "schema files",
      write("order.json", orderSchema({ id: { type: "string" } })),
      write("old.proto", 'syntax = "proto3"; message Order { string id = 1; }'),
      write("new.proto", 'syntax = "proto3"; message Order { string id = 1; int32 count = 2; }'),
    ),
    run("quire schema compare", { prints: /keeps backward compatibility/ }),
    openBroker(),
    run("quire schema register", { prints: /version 1/i }),
    given("a new optional field", write("order.json", orderSchema({ id: { type: "string" }, note: {} }))),
    run("quire schema check", { prints: /keeps backward compatibility/ }),
    run("quire schema update", { prints: /full/ }),
    check("the same change is not fully compatible", "quire schema check orders order.json", /note/, { exitCode: 1 }),
  ],
};

export const python: Guide = {
  page: "docs/build/python.md",
  steps: [],
  omissions: [{ marks: ["pip install ./python"], reason: "needs a registry", suite: "clients" }],
};

export const pythonApps: Guide = {
  page: "docs/build/python-apps.md",
  steps: [],
  omissions: [{ marks: ["quiremq worker jobs"], reason: "needs the installed Python package", suite: "clients" }],
};
