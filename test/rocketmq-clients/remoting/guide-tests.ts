/** Runs the Java programs of docs/move-in/rocketmq.md. The page leaves out their imports and their main methods. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Guide } from "../../support/guide.ts";
import { ClientStage, stageTests } from "../../support/outside-clients/client-stage.ts";
import { startJava } from "../../support/outside-clients/start-java.ts";

const NAME_SERVERS = "127.0.0.1:9876;127.0.0.1:9877;127.0.0.1:9878";
/** `quire dev` has this setting. */
const CREATE_TOPICS = ["--rocketmq-auto-create-topics", "true"];

const stageTest = stageTests("rocketmq-remoting", (secured, addresses) =>
  Object.assign(new ClientStage(secured), { nameServers: addresses.join(";") }),
);

/** Returns the programs with the addresses of a test. Fails if the page has another Java program. */
function programsFor(nameServers: string) {
  const guide = new Guide("docs/move-in/rocketmq.md", "java");
  const addresses = { [NAME_SERVERS]: nameServers };
  const client = guide.take("DefaultMQProducer", addresses);
  const listener = guide.take("@RocketMQMessageListener");
  guide.assertAllRun();
  const properties = new Guide("docs/move-in/rocketmq.md", "properties").take("rocketmq.name-server", addresses);
  return { client, listener, properties };
}

async function runUntilPrinted(stage: ClientStage, source: string, line: string): Promise<void> {
  writeFileSync(join(stage.folder, "Main.java"), source);
  const program = startJava(stage, "guide", [`-Duser.home=${stage.folder}`, "Main.java"], { cwd: stage.folder });
  await stage.until(`the program prints "${line}"`, () => program.lines.includes(line));
}

export function clientProgramTest(): void {
  stageTest(
    "the program of the guide receives its own message",
    (stage) => {
      const source = `
        import org.apache.rocketmq.client.consumer.*;
        import org.apache.rocketmq.client.consumer.listener.*;
        import org.apache.rocketmq.client.producer.*;
        import org.apache.rocketmq.common.message.*;

        void main() throws Exception {
          ${programsFor(stage.nameServers).client}
        }`;
      return runUntilPrinted(stage, source, "order 17");
    },
    "none",
    CREATE_TOPICS,
  );
}

export function springProgramTest(): void {
  stageTest(
    "the listener of the guide receives the message of a RocketMQTemplate",
    (stage) => {
      const { listener, properties } = programsFor(stage.nameServers);
      writeFileSync(join(stage.folder, "application.properties"), properties);
      const source = `
        import org.apache.rocketmq.spring.annotation.*;
        import org.apache.rocketmq.spring.core.*;
        import org.springframework.boot.SpringApplication;
        import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
        import org.springframework.stereotype.Service;

        @EnableAutoConfiguration
        public class Main {
          public static void main(String[] args) {
            var application = SpringApplication.run(new Class<?>[] {Main.class, Shipping.class}, args);
            application.getBean(RocketMQTemplate.class).syncSend("Orders:Paid", "order 18");
          }
        }

        ${listener}`;
      return runUntilPrinted(stage, source, "shipping order 18");
    },
    "none",
    CREATE_TOPICS,
  );
}
