import { writeFile } from "node:fs/promises";
import { QuireError } from "../../base/errors.ts";
import { command } from "../command-line/command.ts";
import { deepOption } from "../doctor/doctor-options.ts";
import { brokerSettingOptions, resolveBrokerSettings, settingsFileOption } from "../options/broker-settings.ts";
import { paragraph, print } from "../output/print.ts";

export const doctorSurveyCommand = command({
  usage: "doctor survey <file>",
  summary: "Write down what a stopped broker has, for a recovery with several survivors",
  positionals: { file: { type: "string", demandOption: true, describe: "File to write" } },
  options: { ...settingsFileOption, ...deepOption, ...brokerSettingOptions },
  examples: [
    [
      "$0 doctor survey /tmp/broker-1.survey --config /etc/quire/quire.yaml",
      "on each survivor; the data folder does not change",
    ],
  ],
  async run(args) {
    const { config } = await resolveBrokerSettings(args, process.env);
    const { makeSurvey } = await import("../../tools/doctor/recovery/recover.ts");
    // A survey contains the metadata, with the hashes of passwords and tokens.
    await writeFile(args.file, await makeSurvey(config, args.deep), { mode: 0o600 }).catch(({ message }: Error) => {
      throw new QuireError(
        "INVALID_FIELD",
        `cannot write the survey: ${message}; name a file that this user may write`,
      );
    });
    print(
      paragraph(
        `Wrote ${args.file}. Keep this broker stopped. ` +
          "Copy the file to all other survivors, and name it in quire doctor recover --surveys.",
      ),
    );
    print(
      paragraph(
        "A survey leaves out the access keys of RocketMQ clients. If you use any, create new ones after the recovery.",
      ),
    );
  },
});
