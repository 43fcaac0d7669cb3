import assert from "node:assert/strict";
import { test } from "node:test";
import { mergeMetrics } from "../../../src/console/server/machine-probes.ts";

const family = (name: string, ...series: string[]): string =>
  [`# HELP ${name} Text.`, `# TYPE ${name} gauge`, ...series].join("\n");

test("the series of a metric stay together, and those of further brokers name their instance", () => {
  const own = `${family("a", "a 1")}\n\n${family("b")}\n`;
  const further = `${family("a", "a 2")}\n\n${family("b", 'b{id="x\ry {"} 3', 'b{id="z"} 4')}\n\n${family("c", "c 5")}\n`;
  const merged = mergeMetrics(own, [
    { instance: "m:9602", text: further },
    { instance: "m:9603", text: undefined },
  ]);
  assert.deepEqual(
    merged.split("\n").filter((line) => !line.startsWith("# HELP")),
    [
      ...["# TYPE a gauge", "a 1", 'a{instance="m:9602"} 2'],
      ...["# TYPE b gauge", 'b{instance="m:9602",id="x\ry {"} 3', 'b{instance="m:9602",id="z"} 4'],
      ...["# TYPE up gauge", 'up{instance="m:9602"} 1', 'up{instance="m:9603"} 0'],
      ...["# TYPE c gauge", 'c{instance="m:9602"} 5', ""],
    ],
  );
});
