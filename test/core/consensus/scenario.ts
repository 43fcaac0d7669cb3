/**
 * Runs scenarios that read like a log. A line is a command, or an expectation about the effects of the commands since
 * the last expectations:
 *
 *     > n1 commit 2        this happened, after the events of the lines above
 *     ! n1 commit 3        this did not happen
 *     = n1 leader 2/1      the present role, last log index and its term; more may follow: `commit 2`, `term 3`, `asleep`, `doubt`
 *
 * By default messages arrive and disks write at once, and every command runs until nothing is left to do. `#commands`
 * lists the commands. Their arguments are node numbers, quoted payloads and `name=value` options.
 */
import assert from "node:assert/strict";
import { logIndex, replicaId, term } from "../../../src/base/ids.ts";
import { majority } from "../../../src/base/topics/quorum-settings.ts";
import type { CoreOptions } from "../../../src/core/consensus/types.ts";
import { configurationOf, type Envelope, ModelCluster } from "./model-cluster.ts";
import { type Disk, type ModelNode, member } from "./model-node.ts";
import { traceEffect, traceMessage } from "./trace.ts";

/** Election timeouts take their largest value. Nonces come from a large range and must differ. */
let nonces = 0;
const CORE: CoreOptions = {
  heartbeatTicks: 1,
  electionTicks: 10,
  suspicionTicks: 3,
  quiesceTicks: 20,
  quiesceTicksMin: 20,
  inflightMessagesMax: 4,
  inflightBytesMax: 10_000,
  random: (bound) => (bound > 1_000_000 ? ++nonces : bound - 1),
};

/** @throws Error for the first expectation that does not hold, with its line and the events that happened instead */
export function scenario(transcript: string): void {
  const run = new Scenario();
  for (const [at, raw] of transcript.split("\n").entries()) {
    const line = raw.replace(/#.*$/, "").trim();
    if (line === "") continue;
    try {
      run.line(line);
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      throw new Error(`line ${at + 1}, "${line}": ${message}\nwhat happened:\n  ${run.recent.join("\n  ")}`, {
        cause: error,
      });
    }
  }
}

interface Words {
  /** The node numbers, in order. */
  readonly nodes: readonly number[];
  readonly payloads: readonly string[];
  option(name: string): string | undefined;
  /** The numbers of an option `name=1,2,3`. */
  list(name: string): readonly number[] | undefined;
}

function parse(words: readonly string[]): Words {
  const options = new Map(
    words.filter((word) => word.includes("=")).map((word) => word.split("=", 2) as [string, string]),
  );
  return {
    nodes: words.filter((word) => /^\d+$/.test(word)).map(Number),
    payloads: words.filter((word) => word.startsWith('"')).map((word) => word.slice(1, -1)),
    option: (name) => options.get(name),
    list: (name) =>
      options
        .get(name)
        ?.split(",")
        .filter((word) => word !== "none")
        .map(Number),
  };
}

class Scenario {
  #cluster: ModelCluster | undefined;
  #trace: string[] = [];
  #cursor = 0;
  #expecting = false;
  readonly #heldDisks = new Set<number>();
  #holding = false;
  readonly #copies = new Map<number, Disk>();
  readonly #kept: Envelope[] = [];
  readonly #proposals = new Map<number, { node: number; payload: string }>();
  #entriesPerMessage = 100;

  get recent(): readonly string[] {
    return this.#trace;
  }

  line(line: string): void {
    const [head = "", ...rest] = line.match(/"[^"]*"|\S+/g) ?? [];
    if (head === ">" || head === "!" || head === "=") {
      this.#expecting = true;
      this.#expect(head, line.slice(1).trim());
      return;
    }
    if (this.#expecting) this.#trace = [];
    if (this.#expecting) this.#cursor = 0;
    this.#expecting = false;
    const command = this.#commands[head];
    assert.ok(command !== undefined, `there is no command ${head}`);
    command(parse(rest), rest);
    this.#settle();
  }

  #expect(sign: string, text: string): void {
    if (sign === "!") {
      assert.ok(!this.#trace.some((happened) => happened.startsWith(text)), "this happened, but must not");
    } else if (sign === "=") {
      this.#expectState(text);
    } else {
      const found = this.#trace.indexOf(text, this.#cursor);
      assert.ok(found >= 0, "this did not happen");
      this.#cursor = found + 1;
    }
  }

  #expectState(text: string): void {
    const [name = "", role, last, ...facts] = text.split(" ");
    const node = this.#node(Number(name.slice(1)));
    const { core } = node;
    assert.equal(core?.role ?? "down", role);
    if (last !== undefined) assert.equal(`${node.last.index}/${node.last.term}`, last);
    const has = (fact: string): boolean => facts.includes(fact);
    const numberAfter = (fact: string): number | undefined =>
      has(fact) ? Number(facts[facts.indexOf(fact) + 1]) : undefined;
    assert.equal(core?.commitIndex, numberAfter("commit") ?? core?.commitIndex, "commit index");
    assert.equal(core?.term, numberAfter("term") ?? core?.term, "term");
    if (has("asleep")) assert.equal(core?.ticking, false);
    if (has("awake")) assert.equal(core?.ticking, true);
    if (has("doubt")) assert.notEqual(core?.doubt, undefined);
    if (has("whole")) assert.equal(core?.doubt, undefined);
    if (has("serving")) assert.equal(core?.serving, true);
    if (has("in-step")) assert.equal(core?.isInStep, true);
    if (has("out-of-step")) assert.equal(core?.isInStep, false);
  }

  get #running(): ModelCluster {
    assert.ok(this.#cluster !== undefined, "a scenario begins with `nodes`");
    return this.#cluster;
  }
  #node(id: number | undefined): ModelNode {
    return this.#running.node(id ?? 0);
  }
  /** The given nodes, or all if none is given. */
  #named(words: Words): readonly ModelNode[] {
    return words.nodes.length === 0 ? this.#running.nodes : words.nodes.map((id) => this.#node(id));
  }

  readonly #commands: Record<string, (words: Words, raw: readonly string[]) => void> = {
    /**
     * `nodes 3 [w=2 r=2] [voters=1,2] [learners=3] [quiesce=TICKS] [brief=TICKS] [batch=N]`: `brief` sets
     * `quiesceTicksMin`, and at most N entries go into one message.
     */
    nodes: (words) => {
      const count = words.nodes[0] ?? 0;
      const voters = words.list("voters") ?? Array.from({ length: count }, (_, at) => at + 1);
      const quorum = (name: string): number => Number(words.option(name) ?? majority(voters.length));
      this.#entriesPerMessage = Number(words.option("batch") ?? 100);
      this.#cluster = new ModelCluster({
        nodes: count,
        configuration: configurationOf(voters, quorum("w"), quorum("r"), words.list("learners")),
        core: {
          ...CORE,
          heartbeatTicks: Number(words.option("heartbeat") ?? CORE.heartbeatTicks),
          quiesceTicks: Number(words.option("quiesce") ?? CORE.quiesceTicks),
          quiesceTicksMin: Number(words.option("brief") ?? CORE.quiesceTicksMin),
          announcesCommits: words.option("announce") === "commits",
        },
        entriesPerMessage: () => this.#entriesPerMessage,
        onEffect: (node, effect) => {
          for (const line of traceEffect(effect)) this.#trace.push(`n${node.id} ${line}`);
          if (effect.kind === "apply") this.#acknowledge(node, effect.through);
        },
        onSend: (node, to, message) => {
          const line = traceMessage(to, message);
          if (line !== undefined) this.#trace.push(`n${node.id} ${line}`);
        },
      });
    },
    /** Ticks pass at this node until it leads, and at the others until they no longer have a leader. */
    elect: (words) => {
      const node = this.#node(words.nodes[0]);
      for (let tick = 0; node.core?.role !== "leader"; tick++) {
        assert.ok(tick < 100, "it is not elected within 100 ticks");
        this.#tick(node);
        for (const other of this.#running.up())
          if (other !== node && other.core?.role !== "leader" && other.core?.leader != null) this.#tick(other);
      }
    },
    tick: (words, raw) => {
      const ids = words.nodes.slice(1);
      for (let tick = Number(raw[0]); tick > 0; tick--)
        for (const node of this.#running.up()) if (ids.length === 0 || ids.includes(node.id)) this.#tick(node);
    },
    propose: (words) => {
      for (const payload of words.payloads) {
        const node = this.#node(words.nodes[0]);
        const id = this.#running.nextId();
        this.#proposals.set(id, { node: node.id, payload });
        node.step({ kind: "propose", id, entry: 1, payload });
      }
    },
    read: (words) => void this.#running.read(this.#node(words.nodes[0])),
    transfer: (words) =>
      this.#node(words.nodes[0]).step({
        kind: "transfer",
        id: this.#running.nextId(),
        to: replicaId(words.nodes[1] ?? 0),
      }),
    /** `reconfigure 1 voters=1,2,3 w=2 r=2 [learners=4]` */
    reconfigure: (words) => {
      const voters = words.list("voters") ?? [];
      const target = configurationOf(
        voters,
        Number(words.option("w") ?? majority(voters.length)),
        Number(words.option("r") ?? majority(voters.length)),
        words.list("learners"),
      );
      this.#node(words.nodes[0]).step({ kind: "reconfigure", id: this.#running.nextId(), target });
    },
    /** `cut 3` drops all messages from and to n3. `cut 1>2` drops those from n1 to n2. */
    cut: (words, raw) => {
      const { cut, nodes } = this.#running;
      for (const word of raw) if (word.includes(">")) cut.add(word);
      for (const id of words.nodes) for (const other of nodes) cut.add(`${id}>${other.id}`).add(`${other.id}>${id}`);
    },
    /** `part 1 2` drops all messages between these nodes and the others. */
    part: ({ nodes }) => {
      const others = this.#running.nodes.filter(({ id }) => !nodes.includes(id));
      for (const id of nodes)
        for (const other of others) this.#running.cut.add(`${id}>${other.id}`).add(`${other.id}>${id}`);
    },
    heal: () => this.#running.cut.clear(),
    /** Syncs of these disks end only with `sync`. */
    slow: (words) => {
      for (const { id } of this.#named(words)) this.#heldDisks.add(id);
    },
    sync: (words) => {
      for (const { id } of this.#named(words)) this.#heldDisks.delete(id);
    },
    /** Messages wait until `deliver` passes them on: those to the given nodes, in order. */
    hold: () => {
      this.#holding = true;
    },
    deliver: (words) => {
      const { inFlight } = this.#running;
      const mine = inFlight.filter(({ to }) => words.nodes.length === 0 || words.nodes.includes(to));
      for (const envelope of mine) inFlight.splice(inFlight.indexOf(envelope), 1);
      for (const envelope of mine) this.#running.receive(envelope);
    },
    flow: () => {
      this.#holding = false;
    },
    lose: () => void this.#running.inFlight.splice(0),
    /** Copies the messages in flight. They arrive once more with `replay`. */
    keep: () => void this.#kept.push(...this.#running.inFlight),
    replay: () => {
      for (const envelope of this.#kept) this.#running.receive(envelope);
    },
    crash: (words) => {
      for (const { id } of this.#named(words)) this.#running.crash(id);
    },
    copy: (words) => {
      for (const { id, disk } of this.#named(words)) this.#copies.set(id, { ...disk });
    },
    /**
     * `restart 2 [torn=5 | damaged=5]`: the entries from log index 5 on are lost. With `from=copy`, the disk goes back
     * to its last `copy`.
     */
    restart: (words) => {
      for (const node of this.#named(words)) {
        this.#damage(node, words);
        const copy = this.#copies.get(node.id);
        if (words.option("from") === "copy" && copy !== undefined) this.#running.rollBack(node.id, copy);
        this.#running.restart(node.id);
      }
    },
    down: (words) => this.#node(words.nodes[0]).step({ kind: "peer-down", nodeId: member(words.nodes[1] ?? 0).nodeId }),
    up: (words) => this.#node(words.nodes[0]).step({ kind: "peer-up", nodeId: member(words.nodes[1] ?? 0).nodeId }),
    /** `leads 2 1 term=1`: the broker of n1 reports to n2 that it still leads. */
    leads: (words) =>
      this.#node(words.nodes[0]).step({
        kind: "leader-up",
        nodeId: member(words.nodes[1] ?? 0).nodeId,
        term: term(Number(words.option("term"))),
      }),
    /** `readers 2 [count=0]`: clients begin to read from this node, or stop. */
    readers: (words) => this.#node(words.nodes[0]).step({ kind: "readers", hasReaders: words.option("count") !== "0" }),
    compact: (words) => this.#node(words.nodes[0]).compact(logIndex(words.nodes[1] ?? 0)),
    batch: (words) => {
      this.#entriesPerMessage = words.nodes[0] ?? 1;
    },
  };

  #damage(node: ModelNode, words: Words): void {
    for (const kind of ["torn", "damaged"] as const) {
      const from = words.option(kind);
      if (from === undefined) continue;
      const { disk } = node;
      const lost = disk.entries.filter(({ index }) => index >= Number(from));
      if (lost.length > 0) this.#running.damaged.set(node.id, lost);
      disk.entries = disk.entries.filter(({ index }) => index < Number(from));
      disk.doubt = { kind, from: logIndex(Number(from)) };
    }
  }

  #tick(node: ModelNode): void {
    if (node.core?.ticking === true) node.step({ kind: "tick" });
    this.#settle();
  }

  #acknowledge(node: ModelNode, through: number): void {
    const { accepted } = this.#running.answers;
    for (const [id, { node: asked, payload }] of this.#proposals) {
      const at = accepted.get(id);
      if (asked !== node.id || at === undefined || at.index > through || node.entryAt(at.index)?.term !== at.term)
        continue;
      this.#proposals.delete(id);
      this.#trace.push(`n${node.id} acknowledge "${payload}"`);
    }
  }

  #settle(): void {
    const cluster = this.#cluster;
    if (cluster === undefined) return;
    for (let spins = 0; this.#work(cluster); spins++) assert.ok(spins < 10_000, "messages come to an end");
  }

  #work(cluster: ModelCluster): boolean {
    let busy = false;
    while (!this.#holding && cluster.inFlight.length > 0) {
      busy = true;
      cluster.deliver(0);
    }
    for (const node of cluster.up()) {
      if (node.tasks.length > 0) busy = true;
      node.finishTask();
      if (this.#heldDisks.has(node.id)) continue;
      if (node.saves.length > 0 || node.installing !== undefined || node.needsSync) busy = true;
      node.finishSave(true);
      node.finishInstall();
      if (node.needsSync) node.beginSync();
      node.finishSync();
    }
    return busy;
  }
}
