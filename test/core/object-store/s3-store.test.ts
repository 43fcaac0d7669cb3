/** A bucket whose service is a function, so that no name is resolved and no connection is made. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Addressing, bucketUrl } from "../../../src/core/object-store/bucket-url.ts";
import { credentialsOf } from "../../../src/core/object-store/credentials.ts";
import { S3Store } from "../../../src/core/object-store/s3-store.ts";
import { BACKUP_USE } from "../../../src/core/object-store/store-use.ts";

type Answer = () => Response;

const xml =
  (status: number, body: string, headers = {}): Answer =>
  () =>
    new Response(`<?xml version="1.0" encoding="UTF-8"?>\n${body}`, {
      status,
      headers: { "content-type": "application/xml; charset=UTF-8", ...headers },
    });
const refusal = (status: number, code: string, message = code, headers = {}): Answer =>
  xml(status, `<Error><Code>${code}</Code><Message>${message}</Message></Error>`, headers);
const page = (keys: string[], next?: string): Answer => {
  const rows = keys.map((key) => `<Contents><Key>${key}</Key><Size>1</Size></Contents>`).join("");
  const rest =
    next === undefined ? "" : `<IsTruncated>true</IsTruncated><NextContinuationToken>${next}</NextContinuationToken>`;
  return xml(200, `<ListBucketResult>${rest}${rows}</ListBucketResult>`);
};
const ok: Answer = () => new Response("content");
const reset: Answer = () => {
  throw new Error("read ECONNRESET");
};

/** The last answer is repeated. */
function bucket(...answers: Answer[]) {
  const requests: { url: string; headers: Headers }[] = [];
  const pausesMs: number[] = [];
  const credentials = credentialsOf({ AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "secret" }, "");
  const store = new S3Store(
    {
      url: "https://backups.s3.invalid",
      region: "us-east-1",
      bucket: "backups",
      prefix: "",
      credentials,
      use: BACKUP_USE,
    },
    {
      async send({ url, headers }) {
        requests.push({ url, headers: new Headers(headers) });
        const answer = (answers[Math.min(requests.length, answers.length) - 1] as Answer)();
        return {
          status: answer.status,
          headers: Object.fromEntries(answer.headers),
          body: Buffer.from(await answer.arrayBuffer()),
        };
      },
      clock: {
        after(ms, run) {
          // Pauses end at once, and time limits never.
          if (ms < BACKUP_USE.limitsOf("read", 0).attemptMs) {
            pausesMs.push(ms);
            queueMicrotask(run);
          }
          return { cancel() {} };
        },
      },
    },
  );
  return { store, requests, pausesMs };
}

test("an upload goes to the URL of the bucket with a signed checksum", async () => {
  const { store, requests } = bucket(ok);
  await store.put("a/1", Buffer.from("abc"));
  const [{ url, headers } = assert.fail()] = requests;
  assert.deepEqual([url, headers.get("content-md5")], ["https://backups.s3.invalid/a/1", "kAFQmDzST7DWlj99KOF/cg=="]);
  assert.match(headers.get("authorization") ?? "", /SignedHeaders=content-md5;host;/);
});

test("a missing object is no error, but a missing bucket is", async () => {
  const { store } = bucket(refusal(404, "NoSuchKey"));
  assert.deepEqual([await store.get("a"), await store.delete("a")], [undefined, undefined]);
  const { store: missing } = bucket(refusal(404, "NoSuchBucket"));
  for (const call of [() => missing.get("a"), () => missing.delete("a"), () => missing.list("a")])
    await assert.rejects(call, { reason: "BACKUP_NOT_FOUND" });
});

test("every call is repeated after a transient failure, even one with status 200", async () => {
  const codes = ["RequestTimeout", "BadDigest", "IncompleteBody", "ThrottlingException"].map((code) =>
    refusal(400, code),
  );
  for (const failure of [
    ...codes,
    refusal(200, "InternalError"),
    refusal(409, "OperationAborted"),
    refusal(503, "SlowDown"),
    xml(429, ""),
    reset,
  ]) {
    const { store, requests } = bucket(failure, ok, failure, ok, failure, ok, failure, page(["a/1"]));
    await store.put("a/1", Buffer.from("content"));
    assert.equal(String(await store.get("a/1")), "content");
    await store.delete("a/1");
    assert.deepEqual([(await store.list("a")).length, requests.length], [1, 8]);
  }
});

test("the pauses grow, vary, include the one that the service asks for, and end", async () => {
  const runs = [
    bucket(refusal(503, "SlowDown", "Reduce your rate.")),
    bucket(refusal(503, "SlowDown", "Reduce your rate.")),
  ];
  for (const { store, pausesMs } of runs) {
    await assert.rejects(store.get("a"), {
      reason: "BACKUP_STORE_FAILED",
      message: /503 SlowDown \(Reduce your rate\.\); 10 attempts have failed/,
    });
    const ceilings = [200, 400, 800, 1_600, 3_200, 6_400, 12_800, 20_000, 20_000];
    assert.deepEqual(
      pausesMs.map((ms, at) => ms <= (ceilings[at] as number) && 2 * ms >= (ceilings[at] as number)),
      ceilings.map(() => true),
    );
  }
  assert.notDeepEqual(runs[0]?.pausesMs, runs[1]?.pausesMs);
  const asked = bucket(refusal(429, "TooManyRequests", "", { "retry-after": "3" }), ok);
  await asked.store.get("a");
  assert.ok((asked.pausesMs[0] as number) >= 3_000);
  const unreachable = bucket(reset);
  await assert.rejects(unreachable.store.get("a"), {
    message: /read ECONNRESET; check that https:\/\/backups.s3.invalid can be reached/,
  });
  assert.equal(unreachable.requests.length, 5);
});

test("a lasting refusal is not repeated, and its error has the message of the service and a remedy", async () => {
  for (const [answer, message] of [
    [
      refusal(403, "AccessDenied", "User &quot;ada&quot; may\n not \u001b[2J"),
      /403 AccessDenied \(User "ada" may not \uFFFD\[2J\); check AWS_ACCESS_KEY_ID/,
    ],
    [refusal(403, "RequestTimeTooSkewed"), /403 RequestTimeTooSkewed; set the clock/],
    [refusal(301, "PermanentRedirect", "Moved", { "x-amz-bucket-region": "eu-west-1" }), /the bucket is in eu-west-1/],
    [refusal(501, "NotImplemented", "x".repeat(5_000)), /\(x{299}…\); check the endpoint/],
  ] as const) {
    const { store, requests } = bucket(answer);
    await assert.rejects(store.put("a", Buffer.alloc(1)), { message });
    assert.equal(requests.length, 1);
  }
});

test("a listing continues after an empty page, repeats only the failed page, and is never taken in part", async () => {
  const full = Array.from({ length: 1_000 }, (_, n) => `a/${n}`);
  const { store, requests } = bucket(page([], "x"), page(full, "y"), refusal(503, "SlowDown"), page(["a/last"]));
  assert.equal((await store.list("a")).length, 1_001);
  assert.deepEqual(
    requests.map(({ url }) => new URL(url).searchParams.get("continuation-token")),
    [null, "x", "y", "y"],
  );
  for (const body of [
    "<html>Log in</html>",
    "<ListBucketResult><Contents><Key>a/1</Key></Contents>",
    "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>",
  ])
    await assert.rejects(bucket(xml(200, body)).store.list("a"), { message: /200 \(no complete list of objects\)/ });
});

test("a delete marker shows that the bucket keeps deleted files", async () => {
  const { store } = bucket(
    () => new Response(null, { status: 204 }),
    () => new Response(null, { status: 204, headers: { "x-amz-delete-marker": "true" } }),
  );
  for (const keeps of [false, true]) {
    await store.delete("a");
    assert.equal(store.keepsDeletedFiles, keeps);
  }
});

test("the bucket is part of the host name where the service wants that, or the user says so", () => {
  const cases: [endpoint: string, bucket: string, addressing: Addressing, url: string][] = [
    ["https://s3.eu-west-1.amazonaws.com", "b", "auto", "https://b.s3.eu-west-1.amazonaws.com"],
    ["https://b.s3.eu-west-1.amazonaws.com", "b", "auto", "https://b.s3.eu-west-1.amazonaws.com"],
    ["https://s3.eu-west-1.amazonaws.com", "b.c", "auto", "https://s3.eu-west-1.amazonaws.com/b.c"],
    ["https://s3.eu-west-1.amazonaws.com", "b", "path", "https://s3.eu-west-1.amazonaws.com/b"],
    ["https://oss-cn-hangzhou.aliyuncs.com", "b", "auto", "https://b.oss-cn-hangzhou.aliyuncs.com"],
    ["https://cos.ap-beijing.myqcloud.com", "b", "auto", "https://b.cos.ap-beijing.myqcloud.com"],
    ["http://minio.elb.amazonaws.com:9000", "b", "auto", "http://minio.elb.amazonaws.com:9000/b"],
    ["http://b.example:9000", "b", "auto", "http://b.example:9000/b"],
    ["http://s3.example:9000", "b", "virtual", "http://b.s3.example:9000"],
  ];
  for (const [endpoint, name, addressing, url] of cases)
    assert.equal(bucketUrl({ endpoint, bucket: name, addressing }), url);
  assert.throws(() => bucketUrl({ endpoint: "http://127.0.0.1:9000", bucket: "b", addressing: "virtual" }), {
    message: /needs an endpoint with a host name/,
  });
});
