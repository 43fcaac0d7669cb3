/**
 * Lets `instanceof` accept the instances of the same class in another copy of Quire. A service that imports
 * `quiremq-client` gets its errors from `quiremq` when it runs in a test cluster. Subclasses keep the ordinary test.
 */
export function shareInstances(shared: { readonly prototype: object }, name: string): void {
  const mark = Symbol.for(`quiremq.${name}`);
  Object.defineProperty(shared.prototype, mark, { value: true });
  Object.defineProperty(shared, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      return this === shared
        ? typeof value === "object" && value !== null && mark in value
        : Function.prototype[Symbol.hasInstance].call(this, value);
    },
  });
}
