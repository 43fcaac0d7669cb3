import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";
import { status } from "@grpc/grpc-js";
import { allMethods, allServices } from "../support/all-methods.ts";
import { PlainClient } from "../system/plain-client.ts";
import { startEdge } from "./edge-fixture.ts";

const services = allServices.filter((methods) =>
  Object.values(methods).some(({ path }) => path.startsWith("/quire.v1.")),
);

for (const version of ["grpc-v1", "grpc-v1alpha"])
  test(`buf curl finds and calls the methods of every service by reflection (${version})`, async (context) => {
    const { server } = await startEdge(context, { methods: allMethods });
    const curl = async (path: string, ...flags: string[]): Promise<string> => {
      const url = `http://${server.address}/${path}`;
      const args = [
        "curl",
        "--protocol=grpc",
        "--http2-prior-knowledge",
        `--reflect-protocol=${version}`,
        ...flags,
        url,
      ];
      return (await promisify(execFile)("node_modules/.bin/buf", args)).stdout;
    };
    const listed = (await curl("", "--list-methods")).trim().split("\n");
    const paths = services.flatMap((methods) => Object.values(methods).map(({ path }) => path.slice(1)));
    assert.deepEqual(
      listed.sort(),
      [...paths, ...["Check", "List", "Watch"].map((method) => `grpc.health.v1.Health/${method}`)].sort(),
    );
    assert.equal(JSON.parse(await curl("quire.v1.ClusterService/GetMetadata")).metadata.answeredByNodeId, 1);
    assert.deepEqual(JSON.parse(await curl("grpc.health.v1.Health/Check")), { status: "SERVING" });
  });

test("reflection answers with a file and its imports, and says what it does not have", async (context) => {
  const client = new PlainClient((await startEdge(context)).server.address);
  context.after(() => client.close());
  const stream = client.open("grpc.reflection.v1.ServerReflection.ServerReflectionInfo");
  context.after(() => stream.cancel());
  const ask = (request: object) => {
    stream.send({ host: "here", ...request });
    return stream.next();
  };
  const filesOf = async (request: object): Promise<Buffer[]> =>
    (await ask(request)).file_descriptor_response.file_descriptor_proto;
  const files = await filesOf({ file_by_filename: "quire/v1/produce.proto" });
  assert.ok(files[0]?.includes("ProduceService"));
  assert.ok(
    files.some((file) => file.includes("google.protobuf.Any") && !file.includes("quire.v1")),
    "the import of an import",
  );
  for (const symbol of ["quire.v1.ProduceService", "quire.v1.ProduceService.Append", "quire.v1.AppendRequest"])
    assert.deepEqual(await filesOf({ file_containing_symbol: symbol }), files);
  const unknown = [
    { file_by_filename: "nothing.proto" },
    { file_containing_symbol: "quire.v1.ProduceServices" },
    { file_containing_symbol: "" },
    { file_containing_extension: { containing_type: "quire.v1.AppendRequest", extension_number: 100 } },
    { all_extension_numbers_of_type: "quire.v1.Nothing" },
  ];
  for (const request of unknown) assert.equal((await ask(request)).error_response.error_code, status.NOT_FOUND);
  const {
    all_extension_numbers_response: numbers,
    valid_host,
    original_request,
  } = await ask({ all_extension_numbers_of_type: "quire.v1.AppendRequest" });
  assert.deepEqual(
    [numbers.extension_number, valid_host, original_request.all_extension_numbers_of_type],
    [[], "here", "quire.v1.AppendRequest"],
  );
  assert.equal((await ask({})).error_response.error_code, status.UNIMPLEMENTED);
});
