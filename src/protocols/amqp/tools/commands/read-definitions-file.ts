import { readJsonFile } from "../../../../cli/options/read-json-file.ts";

/** @throws QuireError INVALID_FIELD */
export const readDefinitionsFile = (path: string): Promise<unknown> =>
  readJsonFile(path, {
    content: "RabbitMQ's definitions",
    remedy: "export the definitions with: rabbitmqctl export_definitions definitions.json",
    sizeRemedy: "import one virtual host at a time",
  });
