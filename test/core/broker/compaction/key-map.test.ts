import assert from "node:assert/strict";
import { test } from "node:test";
import { systemRandom } from "../../../../src/base/system-ports.ts";
import { HASH_WORDS, KeyHash, newKeySecret } from "../../../../src/core/broker/compaction/key-hash.ts";
import { KeyMap } from "../../../../src/core/broker/compaction/key-map.ts";

function hashOf(hash: KeyHash, key: Uint8Array): Int32Array {
  const words = new Int32Array(HASH_WORDS);
  hash.write(key, 0, key.length, words, 0);
  return words;
}

test("the hash begins with the test vectors of HalfSipHash-2-4", () => {
  const secret = [0x03020100, 0x07060504];
  const hash = new KeyHash(newKeySecret({ below: () => secret.shift() ?? 0 }));
  const vectors = [0, 1].map((length) =>
    Buffer.from(
      hashOf(
        hash,
        Uint8Array.from({ length }, (_, at) => at),
      ).buffer,
      0,
      8,
    ).toString("hex"),
  );
  assert.deepEqual(vectors, ["218d1f59b9b83cc8", "be552412f8387315"]);
});

test("a full map finds the newest offset of each key, and no other key", () => {
  const hash = new KeyHash(newKeySecret(systemRandom));
  const of = (key: number): Int32Array => hashOf(hash, Buffer.from(`${key}`.padEnd(key % 50, "\0")));
  const first = 2 ** 40;
  const offsetOf = (key: number): number => first + 1 + key * 400_000;
  const map = new KeyMap(120_000, first, { min: 1, max: 1e9 });
  let keys = 0;
  for (; map.hasRoom(1, offsetOf(keys) + 1); keys++)
    for (const offset of [first, offsetOf(keys)]) map.set(of(keys), 0, offset);
  assert.equal(keys, 9_000);
  for (let key = 0; key < 2 * keys; key++) assert.equal(map.get(of(key), 0), key < keys ? offsetOf(key) : -1);
});

test("a map returns the former offset of a key, and has no room for an offset beyond 32 bits", () => {
  const key = Int32Array.of(1, 2, 3);
  const map = new KeyMap(1_200, 0, { min: 1, max: 10 });
  assert.deepEqual([map.set(key, 0, 0), map.set(key, 0, 5), map.set(key, 0, 6)], [-1, 0, 5]);
  assert.equal(map.hasRoom(1, 2 ** 32), false);
});
