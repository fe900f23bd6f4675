// The ways between two sites that a carrier can take, for tests that all of them have to pass.
import { MemoryNetwork, type Transport } from 'coxswain';
import {
  HttpCarrier,
  type SyncAnswer,
  type SyncCarrier,
  TransportCarrier,
} from 'coxswain/carriers';
import { TcpTransport } from 'coxswain/tcp';
import { onTestFinished } from 'vitest';
import { freePort } from '../tcp/members.ts';
import { SECRET, serve } from './sites.ts';

export interface Way {
  /** A carrier that is not open yet, and its address for the others. */
  make(site: string): Promise<{ readonly carrier: SyncCarrier; readonly address: string }>;
  /** An address at which nobody is. */
  nowhere(): Promise<string>;
}

export interface OpenSite {
  readonly carrier: SyncCarrier;
  readonly address: string;
}

const SITES = ['eu', 'us', 'köln', 'são-paulo'];

function overHttp(): Way {
  return {
    make: async (site) => {
      const others = SITES.filter((other) => other !== site);
      const secrets = Object.fromEntries(others.map((other) => [other, SECRET]));
      const carrier = new HttpCarrier({ secrets });
      return { carrier, address: await serve(carrier.handler) };
    },
    nowhere: async () => `http://127.0.0.1:${await freePort()}`,
  };
}

/** `port` finds one on which nobody listens. */
function over(transport: (site: string) => Transport, port: () => Promise<number>): Way {
  return {
    make: async (site) => {
      const address = `a@127.0.0.1:${await port()}`;
      return { carrier: new TransportCarrier(transport(site), { address }), address };
    },
    nowhere: async () => `x@127.0.0.1:${await port()}`,
  };
}

export const WAYS: Readonly<Record<string, () => Way>> = {
  HttpCarrier: overHttp,
  'TransportCarrier over TCP': () => over(() => new TcpTransport(), freePort),
  'TransportCarrier in memory': () => {
    const network = new MemoryNetwork();
    return over(
      (site) => network.transport(`${site}/a`),
      async () => 1,
    );
  },
};

const echo: SyncAnswer = async (from, message) =>
  Buffer.from(JSON.stringify({ from, message: Buffer.from(message).toString() }));

export async function openSite(
  way: Way,
  site: string,
  answer: SyncAnswer = echo,
): Promise<OpenSite> {
  const { address, carrier } = await way.make(site);
  onTestFinished(() => carrier.close());
  await carrier.open(site, answer);
  return { address, carrier };
}
