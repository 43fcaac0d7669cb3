/** The real Mosquitto: the reference for applications, and the other end of bridges. */
import { once } from "node:events";
import { mkdtempSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { userInfo } from "node:os";
import { join } from "node:path";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import type { ClientStage } from "../support/outside-clients/client-stage.ts";
import { condaPackage, type Installation } from "../support/outside-clients/installation.ts";
import type { Program } from "../support/outside-clients/program.ts";

export const MOSQUITTO = condaPackage("mosquitto", "2.0.20");

/** The suite of an application also needs Mosquitto. */
export const withMosquitto = (application: Installation): Installation => ({
  ...application,
  lacks: () => application.lacks() || MOSQUITTO.lacks(),
  async install() {
    await MOSQUITTO.install();
    await application.install();
  },
});

interface Mosquitto {
  readonly port: number;
  readonly folder: string;
  readonly program: Program;
}

/** @param former a stopped one, whose port and stored state the new one takes over */
export async function startMosquitto(stage: ClientStage, settings = "", former?: Mosquitto): Promise<Mosquitto> {
  const port = former?.port ?? (await freePorts(1))[0] ?? 0;
  const folder = former?.folder ?? mkdtempSync(join(stage.folder, "mosquitto-"));
  // Under root, Mosquitto would change to a user who cannot write to the folder.
  const lines = [`user ${userInfo().username}`, `listener ${port} 127.0.0.1`, "allow_anonymous true", settings];
  writeFileSync(join(folder, "mosquitto.conf"), `${lines.join("\n")}\n`);
  const command = [join(MOSQUITTO.folder, "sbin", "mosquitto"), "-c", "mosquitto.conf"];
  const program = stage.start("mosquitto", command, { cwd: folder });
  await stage.until("Mosquitto listens", async () => {
    const socket = connect(port, "127.0.0.1");
    return await once(socket, "connect")
      .then(Boolean, () => false)
      .finally(() => socket.destroy());
  });
  return { port, folder, program };
}
