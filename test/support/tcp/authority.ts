// Certificates for tests, made with the `openssl` command in a folder that is removed afterwards.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Certificates } from 'coxswain/tcp';
import { afterAll } from 'vitest';

const NEW_KEY = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes'];

export class Authority {
  readonly folder = mkdtempSync(join(tmpdir(), 'coxswain-authority-'));
  readonly certificate: string;
  #issued = 0;

  constructor(days = 9) {
    afterAll(() => rmSync(this.folder, { recursive: true, force: true }));
    const made = [
      '-keyout',
      'ca.key',
      '-out',
      'ca.pem',
      '-subj',
      '/CN=authority',
      '-days',
      `${days}`,
    ];
    this.#openssl('req', '-x509', ...NEW_KEY, ...made);
    this.certificate = this.#read('ca.pem');
  }

  /** Issues a certificate with these names. With negative `days` it has expired. */
  issue(names: readonly string[], days = 9): Certificates {
    const name = `${this.#issued++}`;
    const alternatives = names.map((each) => `DNS:${each}`).join(',');
    writeFileSync(join(this.folder, `${name}.ext`), `subjectAltName=${alternatives}`);
    // The common name must not matter.
    const request = ['-keyout', `${name}.key`, '-out', `${name}.csr`, '-subj', '/CN=a'];
    this.#openssl('req', ...NEW_KEY, ...request);
    const signing = ['-CA', 'ca.pem', '-CAkey', 'ca.key', '-CAcreateserial', '-days', `${days}`];
    const files = ['-in', `${name}.csr`, '-out', `${name}.pem`, '-extfile', `${name}.ext`];
    this.#openssl('x509', '-req', ...signing, ...files);
    return {
      cert: this.#read(`${name}.pem`),
      key: this.#read(`${name}.key`),
      ca: this.certificate,
    };
  }

  #openssl(...args: readonly string[]): void {
    execFileSync('openssl', args, { cwd: this.folder, stdio: 'pipe' });
  }

  #read(name: string): string {
    return readFileSync(join(this.folder, name), 'utf8');
  }
}
