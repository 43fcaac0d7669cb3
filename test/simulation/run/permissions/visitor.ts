import { connectWith } from "../../../../src/client/connect.ts";
import { startLocalMemberHost } from "../../../../src/client/consume/local-member-host.ts";
import { type Quire, type Topic, text } from "../../../../src/client/index.ts";
import type { ConnectOptions } from "../../../../src/client/options/connect-options.ts";
import { findRoute, type Route, routerOf } from "../../../../src/console/api/routes.ts";
import type { ByteSocket } from "../../../../src/server/listener/socket-port.ts";
import { timingOptions } from "../sim-client.ts";
import type { RoleLife } from "../stage/stage.ts";
import type { Trial } from "./repertoire.ts";

export const CALL_MS = 2_000;

export interface Credentials {
  /** A password or an API token. */
  readonly secret: string;
  readonly isToken: boolean;
  readonly accessKey: { readonly id: string; readonly secret: string } | undefined;
}

/** Connects a further client in the process of a program. */
export function connectAs({ stage, process }: RoleLife, login: Omit<ConnectOptions, "brokers">): Promise<Quire> {
  const { clock, random, hold } = process;
  const { dial } = stage.network.portsOf(process);
  const brokers = stage.brokers.map(({ address }) => address);
  const startMemberHost = startLocalMemberHost({ clock, random, dial });
  return connectWith(
    { ...timingOptions(1, CALL_MS), brokers, adminTimeoutMs: CALL_MS, allowPlaintext: true, ...login },
    { clock, random, hold, dial, startMemberHost, processName: () => process.name },
  );
}

export const anyHost = ({ life: { random, stage } }: Trial): string =>
  random.pick(stage.brokers.filter(({ isOff }) => !isOff))?.machine.name ?? "";

/** Returns a connection to any broker, which ends with the trial. */
export function socketOf(trial: Trial, port: number): ByteSocket {
  const { stage, process } = trial.life;
  const socket = stage.network.portsOf(process).connectSocket(`${anyHost(trial)}:${port}`);
  trial.atEnd(() => socket.destroy());
  return socket;
}

/** A user in a trial, with its connections, and all that it has received. */
export class Visitor {
  readonly trial: Trial;
  /** Also that of its own objects. */
  readonly name: string;
  readonly credentials: Credentials;
  /** The text of the record that it writes, or that the operator plants for it. */
  readonly mark: string;
  seen = "";
  readonly #kept = new Map<string, Promise<unknown>>();

  constructor(trial: Trial, name: string, credentials: Credentials) {
    this.trial = trial;
    this.name = name;
    this.credentials = credentials;
    this.mark = `mark-of-${name}-end`;
  }

  readonly see = (received: unknown): void => {
    this.seen += typeof received === "string" || Buffer.isBuffer(received) ? received : JSON.stringify(received);
  };

  /** Returns the same connection to `open` and `act`. */
  keep<Kept>(what: string, create: () => Promise<Kept>): Promise<Kept> {
    if (!this.#kept.has(what)) this.#kept.set(what, create());
    return this.#kept.get(what) as Promise<Kept>;
  }

  /** Makes the next attempt use new connections. */
  forget(): void {
    this.#kept.clear();
  }

  quire(): Promise<Quire> {
    return this.keep("quire", async () => {
      const { secret, isToken } = this.credentials;
      const quire = await connectAs(
        this.trial.life,
        isToken ? { token: secret } : { user: this.name, password: secret },
      );
      this.trial.atEnd(() => void quire.close({ timeoutMs: 0 }).catch(() => undefined));
      return quire;
    });
  }

  async topic(name: string): Promise<Topic<string>> {
    return (await this.quire()).topic(name, { serializer: text });
  }

  /** Calls a route of the console with the user's client, as the console's server does after a login. */
  async console(routes: readonly Route[], request: string, body?: object): Promise<unknown> {
    const [path = "", search] = request.split("?");
    const { route, values } = findRoute(routerOf(routes), body === undefined ? "GET" : "POST", path);
    if (route.kind !== "read" && route.kind !== "change") throw new Error(`${path} writes its own response`);
    const { signal } = new AbortController();
    return await route.run(await this.quire(), { ...values, query: new URLSearchParams(search), body, signal });
  }
}
