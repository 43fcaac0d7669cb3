import { join } from "node:path";
import { goDriver, type Installation, mavenJars } from "../../support/outside-clients/installation.ts";
import { javaCommand } from "../../support/outside-clients/start-java.ts";
import { sourceOf } from "../source-of.ts";

const POM = sourceOf("remoting/java/pom.xml");
const JAVA_DRIVER = sourceOf("remoting/java/RemotingDriver.java");

export const REMOTING_CLIENTS = {
  java4: mavenJars(POM, "rocketmq-client-4", "4.9.8", JAVA_DRIVER),
  java5: mavenJars(POM, "rocketmq-client", "5.5.1", JAVA_DRIVER),
  spring: mavenJars(
    POM,
    "rocketmq-spring-boot-starter",
    "2.3.6",
    JAVA_DRIVER,
    sourceOf("remoting/java/SpringDriver.java"),
  ),
  go: goDriver(sourceOf("remoting/go"), "rocketmq-client-go"),
} satisfies Record<string, Installation>;

export type RemotingClient = keyof typeof REMOTING_CLIENTS;
export const REMOTING_CLIENT_NAMES = Object.keys(REMOTING_CLIENTS) as RemotingClient[];

/** Returns the command of a driver. Each client keeps its logs and its local offsets below `home`. */
export function remotingCommand(client: RemotingClient, home: string): string[] {
  const { folder } = REMOTING_CLIENTS[client];
  if (client === "go") return ["env", `HOME=${home}`, join(folder, "driver")];
  return [...javaCommand(folder, home), `-Duser.home=${home}`, client === "spring" ? "SpringDriver" : "RemotingDriver"];
}
