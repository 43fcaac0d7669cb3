import assert from "node:assert/strict";
import { test } from "node:test";
import { MIB } from "../../../src/base/limits.ts";
import { FillPace } from "../../../src/core/replica/fill-pace.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { immediateLane } from "../../support/immediate-lane.ts";

const STEP_MS = 5;
const DISK_MIB_PER_SECOND = 400;

/**
 * A broker that commits a batch every 5 ms, and fills learners from a disk that reads at most `DISK_MIB_PER_SECOND`.
 */
class Scene {
  readonly #clock = new FakeClock();
  readonly #pace = new FillPace(this.#clock, immediateLane, () => this.throttle);
  throttle = 0;
  #waiting = 0;
  #readMib = 0;

  /**
   * Returns the MiB per second that were read in the last five of ten seconds.
   *
   * @param tookMs the duration of each commit; undefined if nothing is written
   */
  rate(tookMs: number | undefined, writtenMibPerSecond = 1): number {
    for (let ms = 0; ms < 10_000; ms += STEP_MS) {
      if (ms === 5_000) this.#readMib = 0;
      // One quick commit in each period shows that the others are late.
      if (tookMs !== undefined)
        this.#pace.committed((writtenMibPerSecond * MIB * STEP_MS) / 1_000, ms % 50 === 0 ? 1 : tookMs);
      for (let free = (DISK_MIB_PER_SECOND * STEP_MS) / 1_000 - this.#waiting; free > 0; free--) this.#read();
      this.#clock.advance(STEP_MS);
    }
    return this.#readMib / 5;
  }

  #read(): void {
    this.#waiting += 1;
    this.#pace.whenAllowed(() => {
      this.#pace.count(MIB);
      this.#waiting -= 1;
      this.#readMib += 1;
    });
  }
}

const assertAbout = (rate: number, expected: number): void =>
  assert.ok(Math.abs(rate - expected) <= expected / 20, `${rate} MiB/s, not about ${expected}`);

test("without a throttle, learners are filled at the speed of the disk unless batches are late", () => {
  const scene = new Scene();
  assertAbout(scene.rate(undefined), DISK_MIB_PER_SECOND);
  assertAbout(scene.rate(50), 40);
  assertAbout(scene.rate(5), DISK_MIB_PER_SECOND);
  assertAbout(scene.rate(50), 40);
  assertAbout(scene.rate(undefined), DISK_MIB_PER_SECOND);
});

test("however late the batches are, learners are filled faster than producers write", () => {
  assertAbout(new Scene().rate(500, 100), 230);
});

test("a throttle applies whether or not batches are late", () => {
  const scene = new Scene();
  scene.throttle = 200 * MIB;
  assertAbout(scene.rate(50), 200);
  scene.throttle = 10 * MIB;
  assertAbout(scene.rate(5), 10);
  assertAbout(scene.rate(undefined), 10);
});
