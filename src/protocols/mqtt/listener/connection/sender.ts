import type { QuireError } from "../../../../base/errors.ts";
import { UNWANTED_CHARACTER } from "../../model/deliverable.ts";
import type { Qos } from "../../model/message.ts";
import type { Delivery } from "../../service/session-port.ts";
import { type Connect, Head, type Version } from "../codec/packets.ts";
import type { Properties } from "../codec/properties.ts";
import { type EncodedPublish, encodeControl, encodePublish, type SharedEncodings } from "../codec/write-packet.ts";
import { packetLimits } from "../packet-limits.ts";
import { Code, codeOf, MqttRefusal, returnCodeOf, textOf } from "../reason-codes.ts";
import type { Output } from "./output.ts";

const idBytes = (packetId: number): number[] => [packetId >> 8, packetId & 0xff];

const UNWANTED = new RegExp(UNWANTED_CHARACTER, "gu");

function reasonOf(head: number, problem: unknown): string {
  const { reasonLength, subackReasonBytes } = packetLimits;
  const text = textOf(problem).slice(0, reasonLength).replace(UNWANTED, " ");
  if (head !== Head.suback || Buffer.byteLength(text) <= subackReasonBytes) return text;
  // Half a remedy could be a wrong command.
  const [cause = ""] = text.split("; ");
  return cause.slice(0, new TextEncoder().encodeInto(cause, new Uint8Array(subackReasonBytes)).read);
}

/** Sends packets in the client's version, and within the limits of its CONNECT. */
export class Sender {
  readonly version: Version;
  readonly #output: Output;
  readonly #bytesMax: number;
  readonly #aliasMax: number;
  readonly #wantsProblems: boolean;
  #aliases: Map<string, number> | undefined;

  /** @param connect undefined if it is malformed */
  constructor(output: Output, version: Version, connect?: Connect) {
    this.version = version;
    this.#output = output;
    this.#bytesMax = connect?.packetBytesMax ?? Number.POSITIVE_INFINITY;
    this.#aliasMax = Math.min(connect?.aliasMax ?? 0, packetLimits.aliases);
    this.#wantsProblems = connect?.wantsProblems ?? true;
  }

  /** Refuses a request before it has an effect, if the client could not take the answer. @throws MqttRefusal */
  checkAnswerFits(properties: Properties, codes = 0): void {
    if (this.#bytesMax === Number.POSITIVE_INFINITY) return;
    const { length } = encodeControl(0, [0, 0], properties, new Array<number>(codes).fill(0));
    if (length > this.#bytesMax)
      throw new MqttRefusal(
        Code.tooLarge,
        "too_large",
        `an answer has ${length} bytes; the client's Maximum Packet Size is ${this.#bytesMax}`,
      );
  }

  connack(isPresent: boolean, properties: Properties): void {
    this.#output.addAnswer(
      encodeControl(Head.connack, [Number(isPresent), Code.success], this.version === 5 ? properties : undefined),
    );
  }

  refuseConnect(error: unknown): void {
    const code = this.version === 5 ? codeOf("connack", error) : returnCodeOf(error);
    if (code !== undefined) this.#control(Head.connack, [0, code], error);
  }

  disconnect(error: unknown): void {
    if (this.version === 5) this.#control(Head.disconnect, [codeOf("disconnect", error)], error);
  }

  pingresp(): void {
    this.#output.addAnswer(Head.pingresp << 8);
  }

  ack(head: number, packetId: number, code: number = Code.success, refusal?: QuireError): void {
    if (code !== Code.success && this.version === 5)
      return this.#control(head, [...idBytes(packetId), code], this.#wantsProblems ? refusal : undefined);
    this.#output.addAnswer((head << 8) | 2, packetId);
  }

  suback(packetId: number, outcomes: readonly (Qos | QuireError)[]): void {
    const codes = outcomes.map((each) =>
      typeof each === "number" ? each : this.version === 5 ? codeOf("suback", each) : Code.unspecified,
    );
    this.#control(
      Head.suback,
      idBytes(packetId),
      this.#wantsProblems ? outcomes.find((each) => typeof each !== "number") : undefined,
      codes,
    );
  }

  unsuback(packetId: number, haveExisted: readonly boolean[]): void {
    const codes =
      this.version === 5 ? haveExisted.map((hasExisted) => (hasExisted ? Code.success : Code.noSubscription)) : [];
    this.#control(Head.unsuback, idBytes(packetId), undefined, codes);
  }

  /** Returns false if the packet is too large for the client. */
  publish(delivery: Delivery, encodings: SharedEncodings): boolean {
    const output = this.#output;
    const { bytes, start, behindId, largePayload } =
      (this.#aliasMax > 0 ? this.#withAlias(delivery) : undefined) ?? encodings.of(delivery, this.version);
    if (bytes > this.#bytesMax) {
      // Nothing is written, so perhaps no turn follows that would forget the encoding.
      encodings.clear();
      return false;
    }
    output.countPacket();
    output.add(start);
    if (behindId !== undefined) {
      output.add(delivery.packetId);
      output.add(behindId);
    }
    if (largePayload !== undefined) output.add(largePayload);
    return true;
  }

  /**
   * The first names keep their aliases. Replacing them would only add bytes for a client that gets many names in turn.
   */
  #withAlias(delivery: Delivery): EncodedPublish | undefined {
    const { name } = delivery.message;
    this.#aliases ??= new Map();
    const known = this.#aliases.get(name);
    const alias = known ?? this.#aliases.size + 1;
    if (alias > this.#aliasMax || name.length > packetLimits.aliasedNameLength) return undefined;
    const encoded = encodePublish(delivery, this.version, alias, known === undefined ? name : "");
    if (encoded.bytes > this.#bytesMax) return undefined;
    if (known === undefined) this.#aliases.set(name, alias);
    return encoded;
  }

  /** Leaves out the Reason String if the packet would be too large with it. */
  #control(head: number, before: readonly number[], problem: unknown, behind?: readonly number[]): void {
    const reason = problem === undefined ? undefined : reasonOf(head, problem);
    const packet = encodeControl(head, before, this.version === 5 ? { reason } : undefined, behind);
    if (packet.length <= this.#bytesMax) this.#output.addAnswer(packet);
    else if (problem !== undefined) this.#control(head, before, undefined, behind);
  }
}
