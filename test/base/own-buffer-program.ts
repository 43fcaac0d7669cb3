/**
 * Starts a full garbage collection during a native call on a small new buffer, and lets it discard the optimized code
 * of the caller. Needs the flags of own-buffer.test.ts.
 */
import { crc32 } from "node:zlib";
import { ownBuffer, ownCopy, zeroedBuffer } from "../../src/base/own-buffer.ts";

const BYTES = 64;
const CALLS = {
  copy: (source: Buffer) => {
    const target = ownBuffer(BYTES);
    source.copy(target);
    return target;
  },
  equals: (source: Buffer) => {
    const copy = ownCopy(source);
    source.equals(copy);
    return copy;
  },
  crc32: (source: Buffer) => {
    const zeros = zeroedBuffer(BYTES);
    crc32(zeros, source.length);
    return zeros;
  },
};
const call = CALLS[process.argv[2] as keyof typeof CALLS];
/** TypeScript cannot parse the syntax of V8's test functions. */
const askV8 = (name: string, subject: unknown) => new Function("subject", `%${name}(subject)`)(subject);

const source = Buffer.alloc(BYTES, 1);
const kept = new Array<Buffer>(40_000).fill(source);
function repeat(count: number, argument: Buffer): void {
  for (let at = 0; at < count; at++) kept[at] = call(argument);
}

// The optimized code refers weakly to the shape of this buffer, which dies with it.
let shaped = Object.assign(Buffer.alloc(BYTES, 1), { tag: 1 }) as Buffer;
askV8("NeverOptimizeFunction", repeat);
askV8("PrepareFunctionForOptimization", call);
for (let round = 0; round < 50; round++) {
  repeat(50, source);
  repeat(50, shaped);
}
gc?.();
gc?.();
askV8("OptimizeFunctionOnNextCall", call);
repeat(1, source);
shaped = source;
// V8 collects everything when new buffers reach half of the heap's limit. One of the small ones crosses that line.
const large = Buffer.allocUnsafeSlow(31.5 * 2 ** 20);
repeat(kept.length, source);
console.log(large.length);
