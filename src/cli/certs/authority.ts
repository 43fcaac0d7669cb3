/**
 * Makes, renews and replaces the authority of a folder (certificate-folder.ts). A replacement has three steps, between
 * which the operator hands out the changed files. At every moment, everybody trusts all certificates that are in use.
 */
import { existsSync, renameSync } from "node:fs";
import { QuireError } from "../../base/errors.ts";
import { createAuthority, readCertificate, renewAuthority, type Validity } from "./certificate.ts";
import { authorityFiles, holderName, readAuthorities, readIssued } from "./certificate-folder.ts";
import { certsCommand } from "./certificate-options.ts";
import { createFolder, orRefuse, type WrittenFile, writeText } from "./files.ts";
import { type Renewal, renew, writeTrusted } from "./issuing.ts";

/** @throws QuireError INVALID_FIELD if the folder has an authority */
export async function initAuthority(root: string, validity: Validity): Promise<WrittenFile[]> {
  const { folder, caFile, keyFile } = authorityFiles(root);
  if (existsSync(folder)) {
    throw new QuireError(
      "INVALID_FIELD",
      `${folder} exists, and an authority is never overwritten; ` +
        "use quire certs issue, renew or replace-authority, or another --folder",
    );
  }
  const { key, certificate } = await createAuthority(validity);
  createFolder(folder);
  writeText(keyFile, key, { isSecret: true });
  return [{ path: keyFile, content: "private key of the authority" }, writeTrusted(caFile, [certificate])];
}

/**
 * Gives the signing authority a new expiry. Its name and key stay, so the old and the new `ca.crt` both verify old and
 * new certificates.
 */
export async function extendAuthority(root: string, validity: Validity): Promise<WrittenFile[]> {
  const { trusted, signing } = readAuthorities(root);
  // An earlier expiry would end certificates that are issued already.
  const expiresMs = Math.max(validity.expiresMs, readCertificate(signing.certificate).expiresMs);
  const renewed = await renewAuthority(signing, { ...validity, expiresMs });
  return trustEverywhere(
    root,
    trusted.map((certificate) => (certificate === signing.certificate ? renewed : certificate)),
  );
}

/** The first step: a new authority is trusted, but signs nothing yet. Repeating it keeps that authority. */
export async function addAuthority(root: string, validity: Validity): Promise<WrittenFile[]> {
  const { trusted, next } = readAuthorities(root);
  if (next !== undefined) return trustEverywhere(root, trusted);
  if (trusted.length > 1) throw wrongStep(root, "the last replacement is not finished", "retire");
  const { nextKeyFile } = authorityFiles(root);
  const { key, certificate } = await createAuthority(validity);
  writeText(nextKeyFile, key, { isSecret: true });
  return [
    { path: nextKeyFile, content: "private key of the new authority" },
    ...trustEverywhere(root, [...trusted, certificate]),
  ];
}

/**
 * The second step: the new authority signs all certificates, and the key of the old one is deleted. It can be repeated.
 */
export async function switchAuthority(root: string, renewal: Renewal): Promise<WrittenFile[]> {
  const { trusted, next } = readAuthorities(root);
  if (trusted.length === 1) throw wrongStep(root, "there is no new authority", "add");
  const issued = readIssued(root);
  if (next === undefined) return await renew(root, issued, renewal);
  const { keyFile, nextKeyFile } = authorityFiles(root);
  orRefuse(`replace ${keyFile}`, () => renameSync(nextKeyFile, keyFile));
  return [{ path: keyFile, content: "private key of the new authority" }, ...(await renew(root, issued, renewal))];
}

/** The third step: only the new authority is trusted. */
export function retireAuthority(root: string): WrittenFile[] {
  const { trusted, signing, next } = readAuthorities(root);
  if (trusted.length === 1) throw wrongStep(root, "there is no old authority", "add");
  if (next !== undefined) throw wrongStep(root, "the old authority still signs", "switch --new-key");
  const { name } = readCertificate(signing.certificate);
  const left = readIssued(root).find(({ issuer }) => issuer !== name);
  if (left !== undefined)
    throw wrongStep(
      root,
      `the certificate of ${holderName(left.holder)} is still from the old authority`,
      "switch --new-key",
    );
  return trustEverywhere(root, [signing.certificate]);
}

const wrongStep = (folder: string, problem: string, step: string): QuireError =>
  new QuireError("INVALID_FIELD", `${problem}; first run ${certsCommand(`replace-authority ${step}`, { folder })}`);

/** The file of the authority is written last, so that an interrupted step has not happened and can be repeated. */
function trustEverywhere(root: string, trusted: readonly string[]): WrittenFile[] {
  const caFiles = [
    ...readIssued(root).flatMap(({ holder, files }) => (holder.kind === "device" ? [] : files.caFile)),
    authorityFiles(root).caFile,
  ];
  return caFiles.map((caFile) => writeTrusted(caFile, trusted));
}
