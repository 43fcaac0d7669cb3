import { Slots, withSlot } from "../../../../base/algorithms/slots.ts";
import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import { QuireError } from "../../../../base/errors.ts";
import { MIB } from "../../../../base/limits.ts";
import { ownBuffer } from "../../../../base/own-buffer.ts";
import type { Clock } from "../../../../base/ports.ts";
import type { Frame } from "../../../../base/records/frame.ts";
import { decodeFrames } from "../../../../base/records/frame-codec.ts";
import { firstPosition } from "../../formats/first-position.ts";
import { type Block, type Outline, readOutline } from "../objects/log-object.ts";
import { keyOf } from "../objects/object-names.ts";
import { DamagedPart } from "../objects/pages.ts";
import type { StoredPart } from "../state/stored-part.ts";
import { type TierStore, tierLimits } from "../tiers-port.ts";
import { BlockCache } from "./block-cache.ts";

/** The size of one request that reads ahead, and the distance that a reader reaches after a few blocks. */
const REQUEST_BYTES = 4 * MIB;
const AHEAD_BYTES_MAX = 32 * MIB;
const REQUESTS_MAX = 32;
/** The memory of a decoded frame beside its bytes. */
const FRAME_BYTES = 500;

export interface OpenObject {
  readonly folder: string;
  readonly part: StoredPart;
  readonly outline: Outline;
}

/** Blocks are known by their last entry, so that a reader finds the block before its own, also in another object. */
const blockKey = (folder: string, last: number): string => `${folder} ${last}`;
const lastOf = ({ part, outline }: OpenObject, at: number): number =>
  (outline.blocks[at + 1]?.first ?? part.last + 1) - 1;
const positionOf = ({ part, outline }: OpenObject, at: number): number => outline.blocks[at]?.position ?? part.bytes;

/** Reads the objects of all partitions of a broker. Its methods throw DamagedPart, or QuireError STORE_UNAVAILABLE. */
export class ObjectReader {
  /** The reads of blocks that needed no request of their own, and the others. */
  readonly counts = { hits: 0, misses: 0 };
  readonly cache: BlockCache;
  readonly #store: Pick<TierStore, "get">;
  readonly #requests = new Slots(REQUESTS_MAX);

  constructor(store: Pick<TierStore, "get">, cacheBytes: number, clock: Clock) {
    this.#store = store;
    this.cache = new BlockCache(cacheBytes, clock);
  }

  async open(folder: string, part: StoredPart): Promise<OpenObject> {
    const key = keyOf(folder, part.name);
    if (this.cache.peek(key) === undefined) {
      const range = { from: part.bytes, to: part.bytes + part.outlineBytes };
      const outlineOf = (bytes: Buffer): Outline | Promise<never> =>
        readOutline(bytes) ?? Promise.reject(new DamagedPart(folder, part, "has a damaged outline"));
      this.cache.add(
        { keys: [key], bytes: part.outlineBytes },
        (memory) => [this.#get(folder, part, range, memory).then(outlineOf)],
        () => part.outlineBytes + FRAME_BYTES,
      );
    }
    return await this.cache.use(key, (outline: Outline) => ({ folder, part, outline }));
  }

  /**
   * Returns copies of the frames that `select` chooses from a block, and reads ahead if the blocks before it were read
   * too. `after` opens the next object, if there is one.
   */
  frames(
    object: OpenObject,
    at: number,
    select: (frames: readonly Frame[]) => readonly Frame[],
    after: (object: OpenObject) => Promise<OpenObject | undefined>,
  ): Promise<Frame[]> {
    const { folder, outline } = object;
    const key = blockKey(folder, lastOf(object, at));
    const run = (this.cache.peek(blockKey(folder, (outline.blocks[at] as Block).first - 1))?.run ?? 0) + 1;
    const isHit = this.cache.peek(key) !== undefined;
    this.counts[isHit ? "hits" : "misses"] += 1;
    if (!isHit) this.#load(object, at, at + 1);
    const block = this.cache.peek(key) as { run: number };
    const copies = this.cache.use(key, (frames: readonly Frame[]) => copiesOf(select(frames)));
    // The reader that needs a block reports its failure.
    if (block.run === 0 && run > 1)
      this.#readAhead(object, at + 1, Math.min(2 ** run * tierLimits.blockBytes, AHEAD_BYTES_MAX), after).catch(
        () => {},
      );
    block.run = run;
    return copies;
  }

  /** Whether a block has at most `bytesMax` bytes, and can be read without a wait or a failure. */
  isReady(object: OpenObject, at: number, bytesMax: number): boolean {
    return (
      at < object.outline.blocks.length &&
      positionOf(object, at + 1) - positionOf(object, at) <= bytesMax &&
      this.cache.peek(blockKey(object.folder, lastOf(object, at)))?.isLoaded === true
    );
  }

  async #readAhead(
    first: OpenObject,
    from: number,
    aheadBytes: number,
    after: (object: OpenObject) => Promise<OpenObject | undefined>,
  ): Promise<void> {
    let object = first as OpenObject | undefined;
    let at = from;
    for (let bytes = 0; object !== undefined && bytes < aheadBytes;) {
      const room = this.cache.roomAhead;
      // The fuller the cache, the less each reader gets, so that a new one finds room.
      if (room < Math.max(bytes, tierLimits.blockBytes)) return;
      if (at === object.outline.blocks.length) [object, at] = [await after(object), 0];
      else {
        const end = this.#endOfMissing(object, at, Math.min(REQUEST_BYTES, aheadBytes, room));
        if (end > at) this.#load(object, at, end);
        const next = Math.max(end, at + 1);
        bytes += Math.max(positionOf(object, next) - positionOf(object, at), tierLimits.blockBytes);
        at = next;
      }
    }
  }

  #endOfMissing(object: OpenObject, from: number, bytesMax: number): number {
    const isMissing = (at: number): boolean =>
      at < object.outline.blocks.length && this.cache.peek(blockKey(object.folder, lastOf(object, at))) === undefined;
    let end = from;
    while (isMissing(end) && positionOf(object, end) - positionOf(object, from) < bytesMax) end += 1;
    return end;
  }

  #load(object: OpenObject, from: number, to: number): void {
    const { folder, part } = object;
    const range = { from: positionOf(object, from), to: positionOf(object, to) };
    const blocks = Array.from({ length: to - from }, (_, n) => from + n);
    const blockIn = (bytes: Buffer, at: number): Buffer =>
      bytes.subarray(positionOf(object, at) - range.from, positionOf(object, at + 1) - range.from);
    this.cache.add(
      { keys: blocks.map((at) => blockKey(folder, lastOf(object, at))), bytes: range.to - range.from },
      (memory) => {
        const read = this.#get(folder, part, range, memory);
        return blocks.map((at) => read.then((bytes) => framesOf(object, at, blockIn(bytes, at))));
      },
      ({ length }) => length * FRAME_BYTES,
    );
  }

  /** The result is a part of `memory`, which a request takes only when its turn has come. */
  async #get(
    folder: string,
    part: StoredPart,
    range: { readonly from: number; readonly to: number },
    memory: () => Buffer,
  ): Promise<Buffer> {
    const bytes = await withSlot(this.#requests, () => this.#store.get(keyOf(folder, part.name), range, memory()));
    if (bytes?.length !== range.to - range.from)
      throw new DamagedPart(folder, part, bytes === undefined ? "is missing" : "is too short");
    return bytes.buffer === memory().buffer ? bytes : memory().subarray(0, bytes.copy(memory()));
  }
}

/** The copies share one buffer, like the frames of a read from disk. */
function copiesOf(frames: readonly Frame[]): Frame[] {
  const memory = ownBuffer(sumOf(frames, ({ recordIndex, body }) => (recordIndex?.bytes.length ?? 0) + body.length));
  let end = 0;
  const copyOf = (bytes: Buffer): Buffer => {
    end += bytes.copy(memory, end);
    return memory.subarray(end - bytes.length, end);
  };
  return frames.map((frame) => ({
    ...frame,
    recordIndex: frame.recordIndex && { bytes: copyOf(frame.recordIndex.bytes), crc32: frame.recordIndex.crc32 },
    body: copyOf(frame.body),
  }));
}

const isAborted = ({ isTransactional, baseOffset }: Frame, { aborted }: Outline): boolean =>
  isTransactional && firstPosition(aborted.length, (at) => (aborted[at] as number) > baseOffset) % 2 === 1;

function framesOf(object: OpenObject, at: number, bytes: Buffer): readonly Frame[] {
  const { folder, part, outline } = object;
  const { first, startOffset, position } = outline.blocks[at] as Block;
  try {
    const frames = decodeFrames(bytes);
    if (
      frames[0]?.baseOffset === startOffset &&
      frames.at(-1)?.index === lastOf(object, at) &&
      frames.every(({ index }, i) => index === first + i)
    )
      return frames.map((frame) => (isAborted(frame, outline) ? { ...frame, isAborted: true } : frame));
  } catch (thrown) {
    if (!(thrown instanceof QuireError)) throw thrown;
  }
  throw new DamagedPart(folder, part, `is damaged after byte ${position}`);
}
