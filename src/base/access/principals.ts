/**
 * The principals that name a user only under a condition, as Kafka's ACLs do. `subject:CN=ann,O=Shop` is the user `ann`
 * with a certificate of that subject, and `host:192.0.2.1/PRINCIPAL` is a principal at one address or network. The
 * conditions are part of the text, so a tool cannot drop them and so widen a rule.
 */

export interface Principal {
  /** The principal without its conditions: `user:NAME`, `role:NAME` or `user:*`. */
  readonly holder: string;
  /** An IP address, or a network such as `192.0.2.0/24`. */
  readonly host?: string;
  /** As `subjectKey` returns it. */
  readonly subject?: string;
}

export const SUBJECT_PREFIX = "subject:";
const HOSTED = /^host:([\dA-Fa-f:.]+(?:\/\d{1,3})?)\/(.*)$/s;

export const hasConditions = (principal: string): boolean =>
  principal.startsWith("host:") || principal.startsWith(SUBJECT_PREFIX);

export const atHost = (host: string, principal: string): string => `host:${host}/${principal}`;

/** Splits off the host. `rest` may still name a subject. */
export function splitHost(principal: string): { readonly host: string | undefined; readonly rest: string } {
  const [, host, rest = principal] = HOSTED.exec(principal) ?? [];
  return { host, rest };
}

/** A subject without exactly one common name gets a holder that is no valid principal. */
export function parsePrincipal(principal: string): Principal {
  if (!hasConditions(principal)) return { holder: principal };
  const { host, rest } = splitHost(principal);
  const place = host === undefined ? {} : { host };
  if (!rest.startsWith(SUBJECT_PREFIX)) return { holder: rest, ...place };
  const attributes = attributesOf(rest.slice(SUBJECT_PREFIX.length));
  const names = attributes.flatMap(([type, value]) => (type === "CN" ? value : []));
  const isUser = names.length === 1 && names[0] !== "*";
  return { holder: isUser ? `user:${names[0]}` : rest, subject: subjectKey(attributes), ...place };
}

export const holderOf = (principal: string): string => parsePrincipal(principal).holder;

type Attribute = readonly [type: string, value: string];

/** Returns a text that is equal for subjects with the same attributes, in any order. */
export const subjectKey = (attributes: readonly Attribute[]): string =>
  attributes
    .map(([type, value]) => JSON.stringify([type.toUpperCase(), value]))
    .sort()
    .join();

/** Java writes these attributes with their numbers, and OpenSSL with these names. */
const TYPES: Readonly<Record<string, string>> = {
  "1.2.840.113549.1.9.1": "emailAddress",
  "2.5.4.4": "SN",
  "2.5.4.5": "serialNumber",
  "2.5.4.12": "title",
  "2.5.4.17": "postalCode",
  "2.5.4.42": "GN",
};

/** Parses a distinguished name by RFC 2253. Returns nothing for another text. */
function attributesOf(name: string): Attribute[] {
  const attribute = / *([A-Za-z][A-Za-z\d-]*|[\d.]+)=((?:\\.|[^\\,+])*)(?:[,+]|$)/sy;
  const attributes: Attribute[] = [];
  while (attribute.lastIndex < name.length) {
    const [, type, value] = attribute.exec(name) ?? [];
    if (type === undefined || value === undefined) return [];
    attributes.push([(TYPES[type] ?? type).toUpperCase(), textOf(value)]);
  }
  return attributes;
}

function textOf(value: string): string {
  // The hexadecimal form is DER: a tag, a length of one or two bytes, and the text.
  if (/^#([\dA-Fa-f]{2})+$/.test(value)) {
    const bytes = Buffer.from(value.slice(1), "hex");
    return bytes.subarray(bytes[1] === 0x81 ? 3 : 2).toString();
  }
  return value.replace(/(?:\\[\dA-Fa-f]{2})+|\\(.)/gs, (hex, character?: string) => {
    return character ?? Buffer.from(hex.replaceAll("\\", ""), "hex").toString();
  });
}
