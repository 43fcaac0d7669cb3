import { toQuireError } from "../../base/errors.ts";
import type { NodeId } from "../../base/ids.ts";
import type { Configuration } from "../replica/replica-ports.ts";
import type { ControllerOptions } from "./controller/controller.ts";
import { MetadataLeader } from "./controller/metadata-leader.ts";
import { planVoters, type VoterCandidate } from "./metadata-voters.ts";
import { WorkQueue } from "./work-queue.ts";

type Options = Pick<ControllerOptions, "view" | "machine" | "host" | "clock" | "logger">;

const RETRY_MS_MIN = 50;
const RETRY_MS_MAX = 1_000;

/**
 * Chooses the voters of the metadata, and removes leaving brokers that nothing depends on any more. Exists on every
 * broker, but acts only on the controller. It keeps no state, so the next controller continues where this one has
 * stopped. The reconciler changes the configuration to the chosen voters.
 */
export class BrokerChanges {
  readonly #options: Options;
  readonly #leader: MetadataLeader;
  readonly #work: WorkQueue<"brokers">;
  readonly #unwatch: () => void;

  constructor(options: Options) {
    const { view, clock } = options;
    this.#options = options;
    this.#leader = new MetadataLeader(options);
    this.#work = new WorkQueue({
      clock,
      concurrency: 1,
      retryMsMin: RETRY_MS_MIN,
      retryMsMax: RETRY_MS_MAX,
      run: () => this.#run(),
    });
    // Watchers are also called after each configuration entry of the metadata.
    this.#unwatch = view.watch(() => this.#work.add("brokers"));
    this.#work.add("brokers");
  }

  stop(): void {
    this.#unwatch();
    void this.#work.stop();
  }

  async #run(): Promise<"done" | "again"> {
    const { view, logger } = this.#options;
    if (view.controller !== view.self) return "done";
    try {
      await this.#chooseVoters();
      for (const { nodeId, state } of view.brokers()) if (state === "leaving") await this.#removeIfUnused(nodeId);
      return "done";
    } catch (error) {
      logger.debug({ why: toQuireError(error).message }, "could not change the brokers yet; trying again");
      return "again";
    }
  }

  async #chooseVoters(): Promise<void> {
    const { machine, logger } = this.#options;
    const before = machine.state.sections.brokers.voters;
    const candidates = voterCandidates(this.#options, this.#leader.check().configuration);
    const voters = planVoters(candidates, machine.state.founding.founders.length);
    if (voters === undefined) return;
    await this.#leader.propose({ kind: "set-metadata-voters", voters });
    logger.info({ voters: voters.join(","), before: before.join(",") }, "chose other voters of the metadata");
  }

  /**
   * The configuration need not be committed yet. The command follows it in the log, so the command commits only
   * together with it.
   */
  async #removeIfUnused(nodeId: NodeId): Promise<void> {
    const { machine, logger } = this.#options;
    const { brokers, topics } = machine.state.sections;
    if (
      brokers.voters.includes(nodeId) ||
      votes(this.#leader.check().configuration, nodeId) ||
      topics.counts.hasPartitionsOn(nodeId)
    )
      return;
    await this.#leader.propose({ kind: "remove-broker", nodeId });
    logger.info({ nodeId }, "broker removed");
  }
}

/** Returns all brokers, with their parts in the metadata's `configuration`. */
export const voterCandidates = (
  { view, machine }: Pick<Options, "view" | "machine">,
  configuration: Configuration,
): VoterCandidate[] =>
  view.brokers().map((broker) => ({
    ...broker,
    isAlive: view.isAlive(broker.nodeId),
    isChosen: machine.state.sections.brokers.voters.includes(broker.nodeId),
    isVoting: votes(configuration, broker.nodeId),
  }));

const votes = ({ voters, incoming }: Configuration, nodeId: NodeId): boolean =>
  [...voters, ...(incoming?.voters ?? [])].some((voter) => voter.nodeId === nodeId);
