/**
 * Makes the system's clocks, timers and random numbers throw during a run. The linter forbids them in src/; this also
 * finds them in libraries. Tokens, salts and the hashes of passwords have no port, so their functions are replaced.
 */
import crypto from "node:crypto";
import { syncBuiltinESMExports } from "node:module";
import timers from "node:timers";
import timersPromises from "node:timers/promises";
import zlib from "node:zlib";
import type { Random } from "../../../src/base/ports.ts";

/** The originals, for the kernel and for measuring the duration of a run. */
export const real = {
  setImmediate: globalThis.setImmediate,
  now: performance.now.bind(performance),
};

type Callable = (...values: never[]) => unknown;

const TIMERS = ["setTimeout", "setInterval", "setImmediate"] as const;
const FORBIDDEN: readonly { readonly owner: object; readonly name: string; readonly members: readonly string[] }[] = [
  { owner: globalThis, name: "globalThis", members: [...TIMERS, "Date"] },
  // Not `setImmediate`: Node itself calls it from here when it reports an uncaught error.
  { owner: timers, name: "timers", members: ["setTimeout", "setInterval"] },
  { owner: timersPromises, name: "timers/promises", members: TIMERS },
  { owner: Date, name: "Date", members: ["now"] },
  { owner: Math, name: "Math", members: ["random"] },
  { owner: performance, name: "performance", members: ["now"] },
  { owner: process.hrtime, name: "process.hrtime", members: ["bigint"] },
  { owner: process, name: "process", members: ["hrtime", "uptime"] },
  { owner: AbortSignal, name: "AbortSignal", members: ["timeout"] },
  { owner: crypto, name: "crypto", members: ["randomUUID", "randomInt", "randomFillSync", "randomFill"] },
  { owner: globalThis.crypto, name: "globalThis.crypto", members: ["randomUUID", "getRandomValues"] },
];
const UNCAUGHT = ["unhandledRejection", "uncaughtException"] as const;

let isInstalled = false;
let isActive = false;
let isSuspended = false;
let secrets: Random;

/** One round of PBKDF2 without the thread pool, whose answer would come at a real time. */
const cheapPbkdf2: typeof crypto.pbkdf2 = (password, salt, _iterations, bytes, digest, done) =>
  done(null, crypto.pbkdf2Sync(password, salt, 1, bytes, digest));

const STAND_INS: Readonly<Record<string, Callable>> = {
  randomBytes: (count: number) => Buffer.from(Array.from({ length: count }, () => secrets.below(256))),
  pbkdf2: cheapPbkdf2,
};

function throwIfActive(what: string): void {
  if (isActive && !isSuspended)
    throw new Error(`${what} was called in a simulation; use the clock and random numbers of the ports (base/ports)`);
}

/**
 * A function that throws during a run and is the original otherwise. `new Date(2026, …)` is allowed, `new Date()` is
 * not.
 */
const guarded = (original: Callable, what: string): Callable =>
  new Proxy(original, {
    apply: (target, self, values) => {
      throwIfActive(what);
      return Reflect.apply(target, self, values);
    },
    construct: (target, values, newTarget) => {
      if (values.length === 0) throwIfActive(`new ${what}()`);
      return Reflect.construct(target, values, newTarget) as object;
    },
  });

/**
 * Replaces the functions once and for good: replacing exports of modules takes half a millisecond, too long for every
 * run.
 */
function install(): void {
  isInstalled = true;
  for (const { owner, name, members } of FORBIDDEN) {
    for (const member of members) {
      const original = Reflect.get(owner, member) as Callable;
      const enumerable = Object.getOwnPropertyDescriptor(owner, member)?.enumerable ?? false;
      Object.defineProperty(owner, member, {
        value: guarded(original, `${name}.${member}`),
        configurable: true,
        writable: true,
        enumerable,
      });
    }
  }
  for (const name of ["gzip", "gunzip"] as const)
    Object.defineProperty(zlib, name, {
      value: withoutThreads(zlib[name], zlib[`${name}Sync`]),
      configurable: true,
      writable: true,
    });
  for (const [member, standIn] of Object.entries(STAND_INS)) {
    const value = new Proxy(Reflect.get(crypto, member) as Callable, {
      apply: (original, self, values) => Reflect.apply(isActive && !isSuspended ? standIn : original, self, values),
    });
    Object.defineProperty(crypto, member, { value });
  }
  syncBuiltinESMExports();
}

/** During a run, zlib works at once, because its threads would finish after any number of events. */
const withoutThreads = (original: Callable, zip: typeof zlib.gzipSync): Callable =>
  new Proxy(original, {
    apply(target, self, values) {
      if (!isActive || isSuspended) return Reflect.apply(target, self, values);
      const [body, options, done] = values;
      void (async () => zip(body, options))().then((result) => done(null, result), done);
    },
  });

/**
 * Forbids the functions until the returned function is called. `onUncaught` receives errors and rejections that would
 * otherwise end the real process. `randomBytes` draws from `random` meanwhile.
 */
export function forbidNondeterminism(onUncaught: (error: unknown) => void, random: Random): () => void {
  if (isActive) throw new Error("one simulation runs at a time in a process");
  if (!isInstalled) install();
  secrets = random;
  isActive = true;
  isSuspended = false;
  for (const event of UNCAUGHT) process.on(event, onUncaught);
  return () => {
    for (const event of UNCAUGHT) process.off(event, onUncaught);
    isActive = false;
  };
}

/**
 * Allows the functions between two turns of a run. Only foreign code runs then, such as a timer that a library has kept
 * from an earlier test.
 */
export function suspendGuard(suspends: boolean): void {
  isSuspended = suspends;
}
