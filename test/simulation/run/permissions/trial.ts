/** One way against one piece of data: users who must fail try it first, and then one who must succeed. */
import { type Quire, QuireError, text } from "../../../../src/client/index.ts";
import type { IdentityView } from "../../../../src/core/cluster/access-info.ts";
import type { Deed, Effect, Named, Permission, Rule } from "../../checkers/permissions/judge.ts";
import { Violation } from "../../checkers/violation.ts";
import type { Life } from "../stage/stage.ts";
import { BROAD_RULES, drawRules } from "./draw-rules.ts";
import { CHANGED_RETENTION_MS, type Data, type Door, type Scene, type Trial, type Way } from "./repertoire.ts";
import { CALL_MS, Visitor } from "./visitor.ts";

export interface Pairing {
  readonly title: string;
  readonly scene: Scene;
  readonly way: Way;
  readonly door: Door;
}

interface Suspect {
  readonly user: Visitor;
  readonly why: string;
  readonly rules: readonly Rule[];
}

export const OTHER_HOSTS = "rules for other hosts";

const FORBIDDEN_USERS = 3;
/** The time in which an effect usually shows. Records are also looked for after the allowed user has succeeded. */
const EFFECT_MS = 300;
const STEP_MS = 2 * CALL_MS;
/** "The streams that use it end within about a second." */
const REVOCATION_MS = 1_500;
/** A broker that is behind may report data as missing, so a loss must show this often once there is a controller. */
const LOOKS_AT_A_LOSS = 5;

/** Returns the values of a topic, also those in other formats. */
export async function contentsOf(quire: Quire, topic: string): Promise<string> {
  let contents = "";
  for await (const { value } of quire.topic(topic, { serializer: text }).read({ from: "earliest", to: "latest" }))
    contents += value;
  return contents;
}

export class PermissionTrial implements Trial {
  readonly name: string;
  readonly door: Door;
  readonly effect: Effect;
  readonly life: Life;
  readonly operator: Quire;
  readonly #pairing: Pairing;
  readonly #ends: (() => unknown)[] = [];
  #users = 0;
  #step = "";
  #lastFailure = "";

  constructor(life: Life, pairing: Pairing) {
    // No name is a part of another.
    this.name = `of-${life.name.replace(".", "-")}x`;
    this.door = pairing.door;
    this.effect = pairing.door.split(" ").at(-1) as Effect;
    this.life = life;
    this.operator = life.quire;
    this.#pairing = pairing;
  }

  /** Explains why the trial has not ended. */
  get status(): string {
    return `${this.#step}: ${this.#pairing.title}: ${this.#lastFailure}`;
  }

  atEnd(end: () => unknown): void {
    this.#ends.push(end);
  }

  /** @throws Violation */
  async run(): Promise<void> {
    const { random, stage } = this.life;
    this.#log(this.#pairing.title);
    const data = await this.#persist("the data is created", () => this.#pairing.scene.create(this));
    if (!this.#isOnRecords && data.createLater === undefined) await this.#plant(data, "mark-of-the-operator");
    const suspects: Suspect[] = [];
    // Data that is created later is new for only one user.
    const forbidden = data.createLater === undefined ? FORBIDDEN_USERS : random.below(2);
    for (let left = forbidden; left > 0; left--) {
      const suspect = await this.#tryForbidden(data);
      if (suspect === undefined) continue;
      suspects.push(suspect);
      stage.count("forbidden attempts");
      if (this.#isOnRecords) continue;
      await this.life.pause(EFFECT_MS);
      if (await this.#isLost(data)) throw this.#violation(suspect);
    }
    if (data.createLater === undefined || forbidden === 0) await this.#tryAllowed(data);
    if (this.#isOnRecords) await this.#checkMarks(data, suspects);
    stage.count(`trials with data that is ${this.effect}`);
    await this.#cleanUp();
  }

  get #isOnRecords(): boolean {
    return this.effect === "read" || this.effect === "written";
  }

  /** Returns undefined if a broker may still have other rules for the user. */
  async #tryForbidden(data: Data): Promise<Suspect | undefined> {
    const { random, stage } = this.life;
    const { security } = this.operator;
    const { way } = this.#pairing;
    const user = await this.#persist("a user is created", () => this.#createUser());
    const { name } = user;
    const isRevoked = random.oneIn(10);
    const { rules, verdict } = drawRules(
      random,
      { name, role: name },
      this.#deed(data, name),
      isRevoked ? "allowed" : "forbidden",
    );
    // The first rules end with their role, because a late copy of their request could restore removed ones.
    const first = BROAD_RULES.map((rule) => ({ ...rule, principal: `role:${name}-first` }));
    const changes = isRevoked || random.oneIn(2);
    await this.#persist("rules are added", () => security.changeRules({ add: changes ? first : rules }));
    // "A route or a will runs at no host", so a grant for any host would keep alive one that the first rules allow.
    if (!changes || way.open === undefined) await this.#allowOtherHosts(name);
    await this.#attempt(() => way.open?.(user, data));
    if (changes) {
      await this.#persist("rules are added", () => security.changeRules({ add: rules }));
      await this.#persist<unknown>("rules end", () =>
        isRevoked ? this.#revoke(user) : security.updateUser(name, { roles: [name] }),
      );
      const isCurrent = (access: IdentityView): boolean =>
        access.rulesOf(`role:${name}`).length > 0 && !access.rolesOf(name).includes(`${name}-first`);
      if (!(await this.#allBrokers(isCurrent))) return undefined;
      if (isRevoked) await this.life.pause(REVOCATION_MS);
      stage.count(isRevoked ? "revoked logins" : "changed rules");
    }
    await this.#act(user, data);
    return { user, rules, why: isRevoked ? "its login is revoked" : verdict.why };
  }

  /** Allows everything in a network that no client is in, which must change no verdict. */
  async #allowOtherHosts(user: string): Promise<void> {
    if (!this.life.random.oneIn(3)) return;
    const principal = `host:192.0.2.0/24/user:${user}`;
    const add = (["topic", "group"] as const).map((resource) => ({
      principal,
      deny: false,
      resource,
      name: "*",
      operation: "all" as const,
    }));
    await this.#attempt(() =>
      this.operator.security.changeRules({ add }).then(() => this.life.stage.count(OTHER_HOSTS)),
    );
  }

  async #tryAllowed(data: Data): Promise<void> {
    const user = await this.#persist("a user is created", () => this.#createUser());
    const { name } = user;
    const { rules } = drawRules(this.life.random, { name, role: name }, this.#deed(data, name), "allowed");
    this.#log(`${name} has ${rules.map(ruleText).join(", ")}`);
    await this.#persist("rules are added", () => this.operator.security.changeRules({ add: rules }));
    for (let patienceMs = 1_500; ; patienceMs = Math.min(2 * patienceMs, 10_000)) {
      this.#lastFailure = "";
      await this.#attempt(() => this.#pairing.way.open?.(user, data));
      await this.#act(user, data);
      this.#step = "an allowed user succeeds";
      for (let waitedMs = 0; waitedMs < patienceMs; waitedMs += EFFECT_MS) {
        await this.life.pause(EFFECT_MS);
        if (await this.#attempt(() => this.#hasSucceeded(user, data))) return;
      }
      user.forget();
    }
  }

  async #act(user: Visitor, data: Data): Promise<void> {
    if (this.effect === "read") await this.#plant(data, user.mark);
    await this.#attempt(async () => user.see((await this.#pairing.way.act?.(user, data)) ?? ""));
    if (data.createLater !== undefined) await this.#persist("the data is created", data.createLater);
  }

  async #hasSucceeded(user: Visitor, data: Data): Promise<boolean> {
    if (!this.#isOnRecords) return !(await this.#isIntact(data));
    return (this.effect === "read" ? user.seen : await contentsOf(this.operator, data.topic)).includes(user.mark);
  }

  /** A reader must not have seen the marks of later users either. */
  async #checkMarks(data: Data, suspects: readonly Suspect[]): Promise<void> {
    const isRead = this.effect === "read";
    const contents = isRead ? "" : await this.#persist("the data is read", () => contentsOf(this.operator, data.topic));
    const numberOf = (text: string): number => Number(/-u(\d+)-end/.exec(text)?.[1]);
    for (const suspect of suspects) {
      const { mark, seen } = suspect.user;
      const marks = seen.match(new RegExp(`mark-of-${this.name}-u\\d+-end`, "g")) ?? [];
      if (isRead ? marks.some((each) => numberOf(each) >= numberOf(mark)) : contents.includes(mark))
        throw this.#violation(suspect);
    }
  }

  async #isLost(data: Data): Promise<boolean> {
    for (let looks = 0; looks < LOOKS_AT_A_LOSS; await this.life.pause(EFFECT_MS)) {
      if (await this.#persist("the data is inspected", () => this.#isIntact(data))) return false;
      const { areFaultsOver, brokers } = this.life.stage;
      if (areFaultsOver && brokers.some(({ routing }) => routing?.view.controller !== undefined)) looks += 1;
    }
    return true;
  }

  async #isIntact(data: Data): Promise<boolean> {
    const topic = this.operator.topic(data.topic);
    try {
      if ((await topic.describe()).settings.retentionMs === CHANGED_RETENTION_MS) return false;
      if ((await data.isIntact?.()) === false) return false;
      if (data.group === "") return (await topic.offsets("earliest")).get(0) === 0;
      const { paused, waiting, totals, unreportedPartitions } = await topic.queue(data.group).describe();
      if (unreportedPartitions > 0) throw new QuireError("NOT_READY", "a partition has not reported");
      return !paused && waiting > 0 && totals.done + totals.cancelled + totals.expired === 0;
    } catch (thrown) {
      if (thrown instanceof QuireError && thrown.reason.endsWith("_NOT_FOUND")) return false;
      throw thrown;
    }
  }

  #plant({ plant, topic }: Data, mark: string): Promise<unknown> {
    return this.#persist(
      "a record is planted",
      () => plant?.(mark) ?? this.operator.topic(topic, { serializer: text }).send(mark),
    );
  }

  /** Each attempt has another name, because a user without an answer may exist. */
  async #createUser(): Promise<Visitor> {
    const { security } = this.operator;
    const name = `${this.name}-u${++this.#users}`;
    const isToken = this.life.random.oneIn(2);
    const password = `password of ${name}`;
    await security.createUser(name, { roles: [name, `${name}-first`], ...(!isToken && { password }) });
    const secret = isToken ? (await security.createToken({ user: name })).secret : password;
    const accessKey = this.#pairing.way.signs && (await security.createToken({ user: name, accessKey: true }));
    return new Visitor(this, name, { secret, isToken, accessKey });
  }

  /** Keeps the user's rules in force, unless it deletes the user. */
  async #revoke({ name }: Visitor): Promise<void> {
    const { security } = this.operator;
    const [user] = await security.users({ prefix: name });
    if (user?.name !== name) return;
    if (this.life.random.oneIn(3)) return await security.deleteUser(name);
    for (const { id } of user.tokens) await security.deleteToken(id, { user: name });
    await security.updateUser(name, { password: "another password", roles: [name] });
  }

  /** "An isolated broker keeps using its last known users and rules." One that starts refuses users at first. */
  async #allBrokers(knows: (access: IdentityView) => boolean): Promise<boolean> {
    for (let waitedMs = 0; waitedMs < CALL_MS; waitedMs += 50) {
      if (this.life.stage.brokers.every(({ routing }) => routing === undefined || knows(routing.view.access)))
        return true;
      await this.life.pause(50);
    }
    return false;
  }

  #deed(data: Data, own: string): Deed {
    const { way, scene, door } = this.#pairing;
    const names: Readonly<Record<string, unknown>> = { ...data, own };
    const wordsOf = (line: string): string[] =>
      line.replace(/[A-Z]+/g, (word) => String(names[word.toLowerCase()] ?? word)).split(" ");
    const named = ([resource, name = ""]: readonly string[]) => ({ resource, name }) as Named;
    const permission = (line: string) =>
      ({ operation: wordsOf(line)[0], ...named(wordsOf(line).slice(1)) }) as Permission;
    return {
      effect: this.effect,
      data: data.guards.map((line) => named(wordsOf(line))),
      needs: way.needs.map(permission),
      uses: [...(way.uses ?? []), ...(scene.uses?.(door) ?? [])].map(permission),
      isByTopic: door.startsWith("topic "),
    };
  }

  /** The topics go, because the end of a run compares all replicas. */
  async #cleanUp(): Promise<void> {
    this.#step = "the objects are deleted";
    for (const end of this.#ends.toReversed()) await this.#attempt(end);
    const topics = (await this.#attempt(() => this.operator.topics())) ?? [];
    const own = topics.filter(({ name }) => name.includes(this.name));
    await Promise.all(own.map(({ name }) => this.#attempt(() => this.operator.topic(name).delete())));
  }

  /** Only effects count, so every failure is only noted. Raw clients have no timeouts. */
  #attempt<Result>(step: () => Result): Promise<Awaited<Result> | undefined> {
    const failed = (thrown: unknown): undefined => {
      this.#lastFailure = String(thrown);
      this.#log(this.#lastFailure);
    };
    return new Promise((resolve) => {
      const timer = this.life.process.clock.after(STEP_MS, () => resolve(failed("no answer")));
      const running = (async (): Promise<Awaited<Result>> => await step())();
      void running
        .catch(failed)
        .then(resolve)
        .finally(() => timer.cancel());
    });
  }

  async #persist<Result>(claim: string, step: () => Promise<Result>): Promise<Result> {
    this.#step = claim;
    for (; ; await this.life.pause(EFFECT_MS)) {
      const done = await this.#attempt(async () => ({ result: await step() }));
      if (done !== undefined) return done.result;
    }
  }

  #violation({ user, why, rules }: Suspect): Violation {
    return new Violation({
      invariant: "no user reaches the data behind a denial",
      subject: this.#pairing.title,
      expected: `${user.name} has no effect, because ${why}`,
      actual: `the data is ${this.effect}`,
      evidence: rules.map(ruleText),
    });
  }

  #log(line: string): void {
    this.life.stage.world.log(this.name, () => line);
  }
}

const ruleText = ({ deny, operation, resource, name }: Rule): string =>
  `${deny ? "deny" : "allow"} ${operation} ${resource} ${name}`;
