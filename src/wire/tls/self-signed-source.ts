import { generateKeyPairSync, sign, X509Certificate } from "node:crypto";
import type { MaterialSource, TlsMaterial } from "./tls-material.ts";

/**
 * Makes a certificate at the first handshake, and keeps it only in memory. It serves clients that trust any
 * certificate.
 */
export function selfSignedSource(): MaterialSource {
  let material: TlsMaterial | undefined;
  return {
    get material() {
      material ??= createMaterial();
      return material;
    },
  };
}

const Tag = {
  integer: 0x02,
  bits: 0x03,
  oid: 0x06,
  text: 0x0c,
  shortTime: 0x17,
  time: 0x18,
  sequence: 0x30,
  set: 0x31,
  version: 0xa0,
} as const;
const ECDSA_WITH_SHA256 = "2a8648ce3d040302";
const COMMON_NAME = "550403";

/**
 * The smallest certificate of RFC 5280, section 4.1. The library of `quire certs` is asynchronous, and would delay the
 * start of every broker.
 */
function createMaterial(): TlsMaterial {
  const { publicKey, privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const algorithm = sequence(der(Tag.oid, Buffer.from(ECDSA_WITH_SHA256, "hex")));
  const name = sequence(
    der(
      Tag.set,
      sequence(der(Tag.oid, Buffer.from(COMMON_NAME, "hex")), der(Tag.text, Buffer.from("Quire without tls.certFile"))),
    ),
  );
  const always = sequence(
    der(Tag.shortTime, Buffer.from("700101000000Z")),
    der(Tag.time, Buffer.from("99991231235959Z")),
  );
  const version3 = der(Tag.version, der(Tag.integer, Buffer.from([2])));
  const serial = der(Tag.integer, Buffer.from([1]));
  const signed = sequence(
    version3,
    serial,
    algorithm,
    name,
    always,
    name,
    publicKey.export({ type: "spki", format: "der" }),
  );
  const certificate = new X509Certificate(
    sequence(signed, algorithm, der(Tag.bits, Buffer.from([0]), sign("sha256", signed, privateKey))),
  );
  return {
    cert: certificate.toString(),
    key: privateKey.export({ type: "pkcs8", format: "pem" }).toString(),
    ca: "",
    clientCa: "",
  };
}

const sequence = (...parts: Buffer[]): Buffer => der(Tag.sequence, ...parts);

/** Encodes a value below 64 KiB. */
function der(tag: number, ...parts: Buffer[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  const digits = length < 0x100 ? [length] : [length >> 8, length & 0xff];
  return Buffer.concat([Buffer.from([tag, ...(length < 0x80 ? [] : [0x80 + digits.length]), ...digits]), content]);
}
