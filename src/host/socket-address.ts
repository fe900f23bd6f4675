// Addresses of members, written as `host:port`, or as `[host]:port` for IPv6.
import { isIP } from 'node:net';
import { invalidOption } from './option-checks.ts';

export interface Address {
  readonly host: string;
  readonly port: number;
}

const ADDRESS = /^(?:\[(?<v6>[^\]]+)\]|(?<host>[^:[\]]+)):(?<port>\d{1,5})$/;

/** Throws ERR_INVALID_OPTION. `name` is the name of the option in the error. */
export function parseAddress(name: string, text: string): Address {
  const { host, port, v6 } = ADDRESS.exec(text)?.groups ?? {};
  const number = Number(port);
  if ((v6 === undefined || isIP(v6) === 6) && number <= 65_535) {
    return { host: v6 ?? host ?? '', port: number };
  }
  throw invalidOption(name, text, "'host:port', or '[host]:port' for an IPv6 address");
}

export function formatAddress({ host, port }: Address): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Is this a loopback address, which other machines cannot reach? */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || (isIP(host) === 4 && host.startsWith('127.'));
}
