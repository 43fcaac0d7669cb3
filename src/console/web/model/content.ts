import type { Data, NewData } from "../../api/messages.ts";

/** A key, a value or the value of a header while it is edited. */
export interface Content {
  readonly format: "none" | "text" | "hex" | "base64";
  readonly text: string;
}

/** Browsers hide control characters, and replace a carriage return in a field with a line feed. */
const UNEDITABLE = /[^\P{Cc}\t\n]/u;

function bytesOf({ format, text }: Content): Uint8Array | undefined {
  if (format === "base64") return bytesOfBase64(text);
  if (format !== "hex") return new TextEncoder().encode(text);
  const digits = text.replace(/\s/g, "");
  return digits.length % 2 === 0 && /^[0-9a-f]*$/i.test(digits) ? Uint8Array.fromHex(digits) : undefined;
}

/** Ignores white space, because tools wrap long lines. The padding is optional. */
function bytesOfBase64(text: string): Uint8Array | undefined {
  try {
    return Uint8Array.fromBase64(text);
  } catch {
    return undefined;
  }
}

const asHex = (bytes: Uint8Array): Content => ({
  format: "hex",
  text: Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(" "),
});

function asText(bytes: Uint8Array): Content | undefined {
  try {
    const text = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
    return UNEDITABLE.test(text) ? undefined : { format: "text", text };
  } catch {
    return undefined;
  }
}

/** The preview must hold all of the data. */
export function editable({ kind, preview }: Data): Content {
  if (kind === "none") return { format: "none", text: "" };
  const bytes = kind === "binary" ? Uint8Array.fromHex(preview) : new TextEncoder().encode(preview);
  return asText(bytes) ?? asHex(bytes);
}

/** Returns the same bytes in another format, or undefined if that format cannot hold them. */
export function converted(content: Content, format: Exclude<Content["format"], "none">): Content | undefined {
  const bytes = bytesOf(content);
  if (format === "base64") return bytes && { format, text: bytes.toBase64() };
  return bytes && (format === "hex" ? asHex(bytes) : asText(bytes));
}

export const isValidContent = (content: Content): boolean => bytesOf(content) !== undefined;

/** Undefined for no content, and for invalid content. */
export function newDataOf(content: Content): NewData | undefined {
  const bytes = content.format === "none" ? undefined : bytesOf(content);
  return bytes && { encoding: "base64", data: bytes.toBase64() };
}
