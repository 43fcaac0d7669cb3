import { command } from "../command-line/command.ts";
import { showReport, watchOption } from "../live/show-report.ts";
import { connectionOptions } from "../options/connection.ts";
import { jsonOption } from "../options/shared-options.ts";
import { verificationReport, verificationText } from "../output/verification-text.ts";

export const verifyStatusCommand = command({
  usage: "verify status",
  summary: "Show when each broker last read all its stored data, and what it found",
  options: { ...watchOption, ...jsonOption, ...connectionOptions },
  examples: [["$0 verify status --watch", "follows a running cycle"]],
  async run(args) {
    await showReport(args, {
      title: "quire verify status",
      get: (quire) => verificationReport(quire),
      json: (report) => report,
      text: verificationText,
    });
  },
});
