import { QuireError } from "../../base/errors.ts";
import { KIB, MIB } from "../../base/limits.ts";
import type { Clock } from "../../base/ports.ts";
import type { ServerStream } from "../../server/listener/grpc/server-stream.ts";
import type { ConsumePosition } from "../../server/routing/streams/consume/consumed-partition.ts";
import type { Notice } from "../../server/routing/streams/consume/group-consumer.ts";
import type { ConsumeResponse } from "../../wire/messages/consume-response.ts";
import type { Init } from "../../wire/messages/messages.ts";

/** The approximate size of a position without its topic, and of an empty message. */
const POSITION_BYTES = 32;
const MESSAGE_BYTES = 64;
const NOTICES_BYTES_MAX = 512 * KIB;
/** Notices are written even if the client is slow. Only one that has stopped reading reaches this. */
const WAITING_BYTES_MAX = 32 * MIB;
/** The order in which a client handles the lists of a message. */
const ORDER: readonly Notice[] = ["lost", "revoked", "assigned", "committed"];

/** Writes the messages of a Consume stream in the order of their events. The notices of one turn share a message. */
export class ConsumeOutput {
  readonly #stream: ServerStream<Init<ConsumeResponse>>;
  readonly #clock: Clock;
  #notices: { [List in Notice]?: ConsumePosition[] } = {};
  #noticeBytes = 0;
  #rank = 0;

  constructor(stream: ServerStream<Init<ConsumeResponse>>, clock: Clock) {
    this.#stream = stream;
    this.#clock = clock;
  }

  tell(notice: Notice, position: ConsumePosition): void {
    const rank = ORDER.indexOf(notice);
    if (rank < this.#rank || this.#noticeBytes >= NOTICES_BYTES_MAX) this.flush();
    if (this.#noticeBytes === 0) this.#clock.soon(() => this.flush());
    this.#rank = rank;
    this.#noticeBytes += POSITION_BYTES + position.topic.length;
    const list = this.#notices[notice] ?? [];
    this.#notices[notice] = list;
    list.push(position);
    // Not at once, because the end of the stream would stop the consumer within one of its own steps.
    if (this.#stream.waitingBytes > WAITING_BYTES_MAX) this.#clock.soon(() => this.#stream.fail(notReading()));
  }

  write(message: Init<ConsumeResponse>, bytes = 0): void {
    this.flush();
    this.#stream.write(message, MESSAGE_BYTES + bytes);
  }

  flush(): void {
    if (this.#noticeBytes > 0) this.#stream.write(this.#notices, MESSAGE_BYTES + this.#noticeBytes);
    [this.#notices, this.#noticeBytes, this.#rank] = [{}, 0, 0];
  }
}

const notReading = (): QuireError =>
  new QuireError("THROTTLED", `more than ${WAITING_BYTES_MAX} bytes wait for the client; read the stream's responses`, {
    details: { limit: WAITING_BYTES_MAX },
  });
