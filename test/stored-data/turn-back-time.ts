/**
 * Lets the wall clock of this process continue from an earlier time, until the result is disposed. Otherwise the
 * records, sessions and delays of a sample would expire as it ages. gRPC reads `Date` for its deadlines, so the `Clock`
 * port alone would not do.
 */
export function turnBackTime(timeMs: number): Disposable {
  const SystemDate = Date;
  const shiftMs = timeMs - SystemDate.now();
  const now = (): number => SystemDate.now() + shiftMs;
  globalThis.Date = new Proxy(SystemDate, {
    construct: (target, args: unknown[], newTarget) =>
      Reflect.construct(target, args.length === 0 ? [now()] : args, newTarget),
    get: (target, name) => (name === "now" ? now : Reflect.get(target, name)),
  });
  return {
    [Symbol.dispose]() {
      globalThis.Date = SystemDate;
    },
  };
}
