import { devNull } from "node:os";

/**
 * Removes every source of AWS credentials from `environment`, including the metadata service of the machine, and
 * returns it.
 */
export function withoutCloud(environment: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  for (const name of Object.keys(environment)) if (name.startsWith("AWS_")) delete environment[name];
  return Object.assign(environment, {
    AWS_EC2_METADATA_DISABLED: "true",
    AWS_CONFIG_FILE: devNull,
    AWS_SHARED_CREDENTIALS_FILE: devNull,
  });
}
