// Certificates for members, made with openssl: one authority, and one certificate for each, in
// which the member's id is a DNS name.
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Certificates } from 'coxswain/tcp';

const run = promisify(execFile);
const NEW_KEY = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes'];
const DAYS = ['-days', '30'];

export async function makeAuthority(folder: string): Promise<void> {
  const names = ['-subj', '/CN=members of the example', '-keyout', 'ca.key', '-out', 'ca.pem'];
  await run('openssl', ['req', '-x509', ...NEW_KEY, ...DAYS, ...names], { cwd: folder });
}

/** Writes ID.pem and ID.key, or replaces them. */
export async function makeCertificate(
  folder: string,
  id: string,
  altNames = `DNS:${id}`,
): Promise<void> {
  const [key, pem, request, names] = [`${id}.key`, `${id}.pem`, `${id}.csr`, `${id}.names`];
  // A member is called and calls others: its certificate has to be good for both.
  const lines = [`subjectAltName=${altNames}`, 'extendedKeyUsage=serverAuth,clientAuth', ''];
  await writeFile(join(folder, names), lines.join('\n'));
  const files = ['-keyout', key, '-out', request];
  await run('openssl', ['req', ...NEW_KEY, '-subj', `/CN=${id}`, ...files], { cwd: folder });
  const authority = ['-CA', 'ca.pem', '-CAkey', 'ca.key', '-CAcreateserial'];
  const signing = ['x509', '-req', '-in', request, ...authority, ...DAYS, '-extfile', names];
  await run('openssl', [...signing, '-out', pem], { cwd: folder });
}

/** As they are now: a transport that is given this asks for every connection. */
export function readCertificates(folder: string, id: string): Certificates {
  const read = (name: string) => readFileSync(join(folder, name));
  return { ca: read('ca.pem'), cert: read(`${id}.pem`), key: read(`${id}.key`) };
}
