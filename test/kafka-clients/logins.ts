import type { Stage } from "./stage.ts";

export const MECHANISMS = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"];
export const USER = "billing";
export const PASSWORD = "a-password-for-the-test";

/** Creates the topics Input and Secret, and a user who may use only Input and all groups. */
export async function createUser(stage: Stage): Promise<void> {
  await stage.createTopics("Input", "Secret");
  await stage.quire.security.createUser(USER, { password: PASSWORD });
  const rule = { principal: `user:${USER}`, operation: "all" } as const;
  await stage.quire.security.changeRules({
    add: [
      { ...rule, resource: "topic", name: "Input" },
      { ...rule, resource: "group", name: "*" },
    ],
  });
}

export function librdkafkaLogin(stage: Stage, mechanism: string, password = PASSWORD): Record<string, string> {
  return {
    "security.protocol": "SASL_SSL",
    "ssl.ca.location": stage.caFile,
    "sasl.mechanism": mechanism,
    "sasl.username": USER,
    "sasl.password": password,
  };
}

/** Returns the path of a file with the settings of a Java client. */
export function javaLogin(stage: Stage, mechanism: string, user = USER, password = PASSWORD): string {
  const module = mechanism === "PLAIN" ? "plain.PlainLoginModule" : "scram.ScramLoginModule";
  return stage.properties(`${user}-${password}-${mechanism}`, {
    "security.protocol": "SASL_SSL",
    "ssl.truststore.type": "PEM",
    "ssl.truststore.location": stage.caFile,
    "sasl.mechanism": mechanism,
    "sasl.jaas.config": `org.apache.kafka.common.security.${module} required username="${user}" password="${password}";`,
  });
}
