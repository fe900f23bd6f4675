// Reads the settings of a member from environment variables, as containers have them.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Member } from 'coxswain';
import type { Certificates, TcpTransportOptions } from 'coxswain/tcp';

export interface Settings {
  readonly id: string;
  readonly members: readonly Member[];
  /** Where this member keeps everything. */
  readonly folder: string;
  /** How members know each other: by a text that nobody else has, or by certificates. */
  readonly trust: Pick<TcpTransportOptions, 'secret' | 'tls'>;
  /** Where clients find it. */
  readonly httpPort: number;
  /** The address on which it waits for clients. Default: all, as a container needs it. */
  readonly httpHost: string | undefined;
  /** Where members call it, if not at its own address. */
  readonly listen: string | undefined;
}

/** MEMBERS is a list: `a=host:port,b=host:port,c=host:port`. */
export function readSettings(env: NodeJS.ProcessEnv): Settings {
  const need = (name: string): string => {
    const value = env[name];
    if (value === undefined || value === '') throw new Error(`${name} is not set`);
    return value;
  };
  const members = need('MEMBERS')
    .split(',')
    .map((text) => {
      const [id = '', address = ''] = text.split('=');
      return { id, address };
    });
  const certificates = env['CERTIFICATES'];
  const trust =
    certificates === undefined
      ? { secret: need('SECRET') }
      : { tls: () => readCertificates(certificates) };
  return {
    id: need('MEMBER_ID'),
    members,
    folder: need('DATA'),
    trust,
    httpPort: Number(need('HTTP_PORT')),
    httpHost: env['HTTP_HOST'],
    listen: env['LISTEN'],
  };
}

/** Under the names that Kubernetes gives them; read for every connection, so new ones count. */
function readCertificates(folder: string): Certificates {
  const read = (name: string) => readFileSync(join(folder, name));
  return { ca: read('ca.crt'), cert: read('tls.crt'), key: read('tls.key') };
}
