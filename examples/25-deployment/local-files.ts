// Writes the files of the deployment into one directory, with loopback addresses and new secrets.
import { randomBytes } from 'node:crypto';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { prometheusRules } from 'coxswain/monitor';
import { freePort } from '../08-three-processes/processes.ts';
import { makeAuthority, makeCertificate } from '../09-tls/certificates.ts';

export const IDS = ['a', 'b', 'c'] as const;
export type Id = (typeof IDS)[number];

export interface Ports {
  readonly raft: Readonly<Record<Id, number>>;
  readonly https: Readonly<Record<Id, number>>;
  readonly nginx: number;
  readonly prometheus: number;
}

const TEMP_PATHS = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];

const newSecret = () => randomBytes(24).toString('hex');
const template = (name: string) => readFileSync(new URL(name, import.meta.url), 'utf8');

export async function choosePorts(): Promise<Ports> {
  const free = await Promise.all(Array.from({ length: 8 }, freePort));
  const next = () => free.pop() as number;
  const three = () => ({ a: next(), b: next(), c: next() });
  return { raft: three(), https: three(), nginx: next(), prometheus: next() };
}

/** Each program runs in `folder`, so the files name each other by relative paths. */
export async function writeLocalFiles(folder: string, ports: Ports): Promise<void> {
  const write = (name: string, text: string) => writeFileSync(join(folder, name), text);
  const local = (name: string) =>
    template(name)
      .replace(/([abc])\.internal:7400/g, (_, id: Id) => `127.0.0.1:${ports.raft[id]}`)
      .replace(/([abc])\.internal:7480/g, (_, id: Id) => `127.0.0.1:${ports.https[id]}`)
      .replaceAll('/etc/coxswain/', '');

  await makeAuthority(folder);
  await makeCertificate(folder, 'cert', 'DNS:config.internal,IP:127.0.0.1');
  renameSync(join(folder, 'cert.key'), join(folder, 'key.pem'));
  write('secret', newSecret());
  const tokens = template('tokens.json').replaceAll('replace-me', newSecret);
  for (const { name, token } of JSON.parse(tokens)) write(`${name}.token`, token);

  for (const id of IDS) {
    write(`${id}.tokens.json`, tokens);
    const script = local('member.sh')
      .replace('/var/lib/coxswain', id)
      .replace('/backup/config', 'backups')
      .replace('tokens.json', `${id}.tokens.json`)
      .replace('0.0.0.0:7480', `127.0.0.1:${ports.https[id]}`)
      .replace('node_modules/.bin/coxswain', () => '"$NODE" "$COMMAND"');
    write(`${id}.sh`, script);
  }

  write('site.conf', local('nginx.conf').replace('listen 443', `listen 127.0.0.1:${ports.nginx}`));
  // This stands for /etc/nginx/nginx.conf, and needs no root.
  const paths = TEMP_PATHS.map((name) => `${name}_temp_path ${name};`).join(' ');
  const http = `http { access_log off; ${paths} include site.conf; }`;
  const events = 'events { worker_connections 1024; }';
  write('nginx.conf', `daemon off; master_process off; pid nginx.pid; ${events} ${http}`);

  write('prometheus.yml', local('prometheus.yml'));
  write('alerts.yml', prometheusRules({ by: ['job'] }));
}
