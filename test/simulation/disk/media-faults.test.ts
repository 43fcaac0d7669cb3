import assert from "node:assert/strict";
import { test } from "node:test";
import { DiskImage } from "../../../src/testing/disk/disk-image.ts";
import { RandomStream } from "../../../src/testing/kernel/random-stream.ts";
import { MediaFaults } from "./media-faults.ts";

const SECTOR = 512;
const PATH = "/data/a";

function createDisk(): { image: DiskImage; media: MediaFaults; counts: string[]; random: RandomStream } {
  const image = new DiskImage({ sectorBytes: SECTOR, capacityBytes: 1e9 });
  image.makeLastingFolder("/data");
  const random = new RandomStream(5, "media");
  const counts: string[] = [];
  const media = new MediaFaults({ random, image: () => image, onFault: (kind) => counts.push(kind) });
  image.misplaceSectors = (inode, layer) => media.writeFault(inode, layer);
  return { image, media, counts, random };
}

/** Fills sectors with a letter and syncs them. */
function put(image: DiskImage, letter: string, first = 0, sectors = 4): void {
  const inode = image.file(PATH) ?? image.createFile(PATH);
  image.write(inode, [Buffer.alloc(sectors * SECTOR, letter)], first * SECTOR, PATH);
  image.sync(inode, inode.beginSync());
}

/** The first letter of each sector. */
const letters = (image: DiskImage): string => {
  const bytes = image.existingFile(PATH).content().toString("latin1");
  return Array.from({ length: Math.ceil(bytes.length / SECTOR) }, (_, at) =>
    bytes[at * SECTOR] === "\0" ? "-" : bytes[at * SECTOR],
  ).join("");
};
const afterPowerCut = (image: DiskImage, random: RandomStream): string => {
  image.folder("/data").sync();
  return letters(image.crash((bound) => random.below(bound)));
};

test("an unreadable file stays unreadable after a power cut, until it is written again", () => {
  const { image, media, counts, random } = createDisk();
  put(image, "a");
  image.folder("/data").sync();
  assert.equal(media.makeUnreadable(), PATH);
  assert.equal(media.makeUnreadable(), undefined);
  const after = image.crash((bound) => random.below(bound));
  const inode = after.existingFile(PATH);
  assert.equal(inode.isUnreadable, true);
  after.truncate(inode, 0);
  assert.equal(inode.isUnreadable, false);
  assert.deepEqual(counts, ["unreadable-file"]);
});

test("bit rot flips one bit, in memory and on the platter", () => {
  const { image, media, counts, random } = createDisk();
  assert.equal(media.rot(), undefined);
  put(image, "a");
  assert.equal(
    media.rot((path) => path === "/elsewhere"),
    undefined,
  );
  assert.equal(media.rot(), PATH);
  const bits = (bytes: Buffer): number =>
    bytes.reduce((sum, byte) => sum + (byte ^ 97).toString(2).replaceAll("0", "").length, 0);
  assert.equal(bits(image.existingFile(PATH).content()), 1);
  image.folder("/data").sync();
  assert.equal(
    bits(
      image
        .crash((bound) => random.below(bound))
        .existingFile(PATH)
        .content(),
    ),
    1,
  );
  assert.deepEqual(counts, ["bit-rot"]);
});

test("a lost write can be read until a power cut or until the page cache drops the page", () => {
  for (const isCrash of [true, false]) {
    const { image, media, counts, random } = createDisk();
    put(image, "a");
    media.loseNextWrite();
    put(image, "b", 1, 2);
    put(image, "c", 3, 1);
    assert.equal(letters(image), "abbc");
    if (!isCrash) media.forgetCache();
    assert.match(isCrash ? afterPowerCut(image, random) : letters(image), /^a(ab|ba)c$/);
    assert.deepEqual(counts, ["lost-write"]);
  }
});

test("a misdirected write leaves its own sector unchanged and overwrites another one", () => {
  const contents = new Set<string>();
  for (let i = 0; i < 20; i++) {
    const { image, media, counts, random } = createDisk();
    for (let draws = i; draws > 0; draws--) random.below(2);
    put(image, "a");
    media.misdirectNextWrite();
    put(image, "b", 2, 1);
    assert.equal(letters(image), "aaba");
    contents.add(afterPowerCut(image, random));
    assert.deepEqual(counts, ["misdirected-write"]);
  }
  assert.deepEqual([...contents].sort(), ["aaaa", "aaab", "abaa", "baaa"]);
});

test("a stale sector has the contents from before its last write", () => {
  const { image, media, counts, random } = createDisk();
  put(image, "a");
  assert.equal(media.makeStale(), undefined);
  put(image, "b", 1, 1);
  assert.equal(letters(image), "abaa");
  assert.equal(media.makeStale(), PATH);
  assert.deepEqual([letters(image), afterPowerCut(image, random), counts], ["aaaa", "aaaa", ["stale-sector"]]);
});

test("files can be lost or cut short", () => {
  const { image, media, counts } = createDisk();
  put(image, "a");
  assert.equal(media.cutFile(), PATH);
  assert.ok(image.existingFile(PATH).length < 4 * SECTOR);
  assert.equal(media.loseFile(), PATH);
  assert.deepEqual([image.paths(), media.loseFile(), counts], [[], undefined, ["cut-file", "lost-file"]]);
});
