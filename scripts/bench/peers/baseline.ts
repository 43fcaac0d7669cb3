import { join } from "node:path";
import { fastClientFlags } from "../../../src/base/heap/buffer-flags.ts";
import { Probes } from "../../../src/tools/bench/probes/probes.ts";
import { probeArguments, probeMeter } from "../costs.ts";
import { createFolder, startWorker } from "../programs.ts";
import { type Load, warmUp } from "../scenario.ts";
import type { BaselineCalls } from "./baseline-program.ts";

const PROGRAM = new URL("baseline-program.ts", import.meta.url);
/** The baseline has little code, which V8 compiles soon. */
const WARM_UP_SECONDS = 5;

/**
 * The most that Node, gRPC and the disk allow for the scenario `many-clients`: three servers that only append,
 * replicate, sync and acknowledge.
 */
export const baseline: Load = async (setup) => {
  const [folder, probes] = [createFolder("baseline"), await Probes.listen()];
  const servers = [1, 2, 3].map((number) =>
    startWorker<BaselineCalls>(PROGRAM, `server ${number}`, [...fastClientFlags, ...probeArguments(probes)]),
  );
  const ports = await Promise.all(
    servers.map((server, at) => server.call("serve", join(folder, String(at)), setup.fsync)),
  );
  await Promise.all(servers.map((server, at) => server.call("replicateTo", ports.toSpliced(at, 1))));
  const clients = startWorker<BaselineCalls>(PROGRAM, "clients");
  await clients.call("connect", ports, setup.isSmoke ? 4 : 64);
  return await warmUp(setup, {
    warmUpSeconds: WARM_UP_SECONDS,
    meter: probeMeter(probes, "record"),
    run: (durationMs) => clients.call("send", durationMs),
  });
};
