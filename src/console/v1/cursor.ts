import type { FollowResponse } from "../../wire/generated/messages.ts";
import { refuseField } from "../api/fields.ts";

const CURSOR = /^([\w-]{1,64})~([\d_.-]*)$/;
const POSITION = /^(\d{1,4})_(-1|\d{1,15})$/;

/** The place of a reader: the id of its topic, and the next offset in each partition. Its text needs no escapes. */
export class Cursor {
  topicId = "";
  readonly offsets: Record<number, number> = {};

  /** @throws QuireError INVALID_FIELD */
  static parse(text: string): Cursor {
    const refuse = (): never => refuseField("cursor", text, "use the cursor of an answer, or the id of an event");
    const [, topicId = "", positions = ""] = CURSOR.exec(text) ?? refuse();
    const cursor = new Cursor();
    cursor.topicId = topicId;
    for (const position of positions === "" ? [] : positions.split(".")) {
      const [, partition, offset] = POSITION.exec(position) ?? refuse();
      cursor.offsets[Number(partition)] = Number(offset);
    }
    return cursor;
  }

  /** Yields the records of a message. The cursor passes each record before it is yielded, and then the gaps. */
  *pass({ topicId, records, offsets }: FollowResponse): Generator<FollowResponse["records"][number]> {
    this.topicId = topicId;
    for (const record of records) {
      this.offsets[record.partition] = record.offset + 1;
      yield record;
    }
    Object.assign(this.offsets, offsets);
  }

  toString(): string {
    const positions = Object.entries(this.offsets).map(([partition, offset]) => `${partition}_${offset}`);
    return `${this.topicId}~${positions.join(".")}`;
  }
}
