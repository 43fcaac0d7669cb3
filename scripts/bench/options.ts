import { parseArgs } from "node:util";

const USAGE = `Measures the benchmarks and writes scripts/bench/RESULTS.md. All rows together take hours.

npm run bench -- [options]

  --rows a,b      only these rows
  --rounds N      runs of each row (default 3)
  --quick         one short run of each row; prints the results and does not store them
  --peers         compares the rows "end-to-end" with Kafka too, which needs Java and Maven
  --no-baseline, --no-released, --no-kafka
                  leave out a comparison`;

type Flag = "quick" | "peers" | "no-baseline" | "no-released" | "no-kafka";

interface BenchOptions extends Readonly<Record<Flag, boolean>> {
  readonly rows: readonly string[];
  readonly rounds: number;
}

/** Reads the command line. Ends the process after `--help` or a mistake. */
export function readOptions(rowNames: readonly string[]): BenchOptions {
  const [text, flag] = [{ type: "string" }, { type: "boolean", default: false }] as const;
  try {
    const { values } = parseArgs({
      options: { rows: text, rounds: text, quick: flag, peers: flag, "no-baseline": flag, "no-released": flag, "no-kafka": flag, help: flag },
    });
    if (values.help) {
      process.stdout.write(`${USAGE}\n\nRows:\n  ${rowNames.join("\n  ")}\n`);
      process.exit(0);
    }
    const rows = values.rows?.split(",") ?? rowNames;
    const wrong = rows.find((name) => !rowNames.includes(name));
    if (wrong !== undefined) throw new Error(`There is no row ${wrong}`);
    const rounds = Number(values.rounds ?? (values.quick ? 1 : 3));
    if (!Number.isInteger(rounds) || rounds < 1) throw new Error(`--rounds is ${values.rounds}; use a whole number above 0`);
    return { ...values, rows, rounds };
  } catch (thrown) {
    process.stderr.write(`${(thrown as Error).message}\nnpm run bench -- --help lists the options and the rows.\n`);
    process.exit(2);
  }
}
