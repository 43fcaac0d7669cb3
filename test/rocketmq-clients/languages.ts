import { type Installation, mavenJars, nodePackages, pythonPackages } from "../support/outside-clients/installation.ts";
import { javaCommand } from "../support/outside-clients/start-java.ts";
import { sourceOf } from "./source-of.ts";

const javaClient = (version: string) =>
  mavenJars(sourceOf("java/pom.xml"), "rocketmq-client-java", version, sourceOf("java/RocketmqDriver.java"));

export const CLIENTS = {
  java: javaClient("5.2.2"),
  "java-old": javaClient("5.0.7"),
  node: nodePackages("rocketmq-client-nodejs@1.0.8"),
  python: pythonPackages("rocketmq-python-client==5.1.2"),
} satisfies Record<string, Installation>;

export type Language = keyof typeof CLIENTS;

/** Returns the command of a driver. Each client writes logs below `home`. */
export function driverCommand(language: Language, home: string): string[] {
  const { folder } = CLIENTS[language];
  const commands = {
    java: [...javaCommand(folder, home), `-Duser.home=${home}`, "RocketmqDriver"],
    node: [`CLIENT_FOLDER=${folder}`, process.execPath, sourceOf("node/rocketmq-driver.mjs")],
    python: [`PYTHONPATH=${folder}`, "python3", "-u", "-B", sourceOf("python/rocketmq_driver.py")],
  };
  return ["env", `HOME=${home}`, ...commands[language === "java-old" ? "java" : language]];
}
