/** Serves the files of the console's page. */
import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { extname, join } from "node:path";
import { fresh } from "fresh";
import { acceptsEncoding, preferredType } from "./accept.ts";

const TYPES: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".json": "application/json",
  ".webmanifest": "application/manifest+json",
  ".svg": "image/svg+xml",
  ".png": "image/png",
  ".ico": "image/x-icon",
  ".woff2": "font/woff2",
  ".txt": "text/plain; charset=utf-8",
};
/** Endings of compressed copies, by content encoding. The smallest comes first. */
const COPIES = { br: ".br", gzip: ".gz" } as const;
/**
 * Matches the files of the page: those below `assets`, whose names contain a hash of their content, and a few beside
 * `index.html`, such as its icon.
 */
const FILE = /^\/(assets\/)?[\w-][\w.-]*\.[a-z0-9]+$/i;

/**
 * Answers a GET or HEAD request with a file of `folder`. Paths that can be routes of the page get `index.html`. Returns
 * false if there is no such file.
 */
export async function serveFile(
  request: IncomingMessage,
  response: ServerResponse,
  { folder, path }: { readonly folder: string; readonly path: string },
): Promise<boolean> {
  const isAsset = path.startsWith("/assets/");
  const type = TYPES[extname(path)];
  if (
    type !== undefined &&
    FILE.test(path) &&
    (await serve(request, response, { file: join(folder, path), type, isAsset }))
  )
    return true;
  const isRoute = !isAsset && (extname(path) === "" || preferredType(request, ["text/html"]) !== undefined);
  return (
    isRoute &&
    serve(request, response, { file: join(folder, "index.html"), type: TYPES[".html"] ?? "", isAsset: false })
  );
}

interface File {
  readonly file: string;
  readonly type: string;
  /** Whether the file can never change, because its name contains a hash of its content. */
  readonly isAsset: boolean;
}

async function serve(
  request: IncomingMessage,
  response: ServerResponse,
  { file, type, isAsset }: File,
): Promise<boolean> {
  const found = await readBest(file, request);
  if (found === undefined) return false;
  const etag = `"${createHash("sha256").update(found.bytes).digest("base64url").slice(0, 22)}"`;
  response.setHeader("Vary", "Accept-Encoding");
  response.setHeader("Cache-Control", isAsset ? "public, max-age=31536000, immutable" : "no-cache");
  response.setHeader("ETag", etag);
  if (fresh(request.headers, response)) {
    response.writeHead(304).end();
    return true;
  }
  if (found.encoding !== undefined) response.setHeader("Content-Encoding", found.encoding);
  response.writeHead(200, { "Content-Type": type, "Content-Length": found.bytes.length });
  response.end(request.method === "HEAD" ? undefined : found.bytes);
  return true;
}

/** Reads the compressed copy that the client prefers, or the file itself. */
async function readBest(
  file: string,
  request: IncomingMessage,
): Promise<{ readonly bytes: Buffer; readonly encoding?: keyof typeof COPIES } | undefined> {
  for (const encoding of ["br", "gzip"] as const) {
    if (!acceptsEncoding(request, encoding)) continue;
    const bytes = await read(`${file}${COPIES[encoding]}`);
    if (bytes !== undefined) return { bytes, encoding };
  }
  const bytes = await read(file);
  return bytes && { bytes };
}

async function read(file: string): Promise<Buffer | undefined> {
  try {
    return await readFile(file);
  } catch (error) {
    if (
      error instanceof Error &&
      "code" in error &&
      ["ENOENT", "EISDIR", "ENOTDIR", "ENAMETOOLONG"].includes(String(error.code))
    )
      return undefined;
    throw error;
  }
}
