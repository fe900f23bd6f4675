// npm run chaos -- --overload: three members with little memory and few files, and one greedy
// caller. No member may end, no election may happen, and each write of a quiet caller must succeed.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { makeAuthority, makeCertificate } from '../../../examples/09-tls/certificates.ts';
import { runInFolder } from '../../processes/findings.ts';
import { Harness } from '../../processes/harness.ts';
import { ProcessEnded, type ServiceProcess } from '../../processes/service-process.ts';
import {
  fileOf,
  HTTP_BURSTS,
  IDLE_BURST,
  type Outcomes,
  outcomesOf,
  type WorkerBurst,
} from './bursts.ts';
import type { DrillRequest, DrillSettings, QuietWrites, Standing } from './drill-process.ts';
import { sendRequest } from './send-request.ts';
import { ORDERS, ORDERS_PER_LOAD } from './shop.ts';

type DrillProcess = ServiceProcess<DrillSettings, DrillRequest>;

const MEMBERS = ['a', 'b', 'c'];
const HEAP = '--max-old-space-size=256';
const DEVICES = 200;
const IDLE_CONNECTIONS = 1100;
/** How long a stuck caller stays, and how long the members get to show a late effect. */
const STUCK_MS = 4000;
const AFTER_MS = 1500;

export function overloadDrill(bursts: readonly string[]): Promise<number> {
  return runInFolder('chaos', false, async (folder) => {
    await makeAuthority(folder);
    await makeCertificate(folder, 'host', 'IP:127.0.0.1');
    const script = new URL('drill-process.ts', import.meta.url);
    const drill = new OverloadDrill(folder, { script, members: MEMBERS, waitMs: 60_000 });
    return drill.run(() => drill.play(bursts));
  });
}

class OverloadDrill extends Harness<DrillSettings, DrillRequest> {
  readonly #ca = readFileSync(join(this.folder, 'ca.pem'));
  #members: readonly DrillProcess[] = [];
  #secrets: readonly string[] = [];

  get #urls(): string[] {
    return MEMBERS.map((id) => `https://${this.httpOf(id)}`);
  }

  async play(bursts: readonly string[]): Promise<readonly string[]> {
    await this.#startMembers();
    const quiet = this.#start('quiet');
    const findings: string[] = [];
    for (const burst of bursts) {
      try {
        await quiet.ask({ type: 'writes' });
        findings.push(...(await this.#round(burst, quiet)).map((each) => `${burst}: ${each}`));
      } catch (error) {
        if (!(error instanceof ProcessEnded)) throw error;
        return [...findings, `${burst}: ${error.message}`];
      }
    }
    return findings;
  }

  async #round(burst: string, quiet: DrillProcess): Promise<readonly string[]> {
    const before = await this.#standings();
    const leader = before.findIndex(({ isLeader }) => isLeader);
    const outcomes = await this.#send(burst, this.#urls.at(leader) as string);
    await setTimeout(AFTER_MS);
    const after = await this.#standings();
    const { count, failures, longestMs } = await quiet.ask<QuietWrites>({ type: 'writes' });
    const mib = Math.max(...after.map(({ residentMib }) => residentMib));
    const turnMs = Math.round(Math.max(...after.map(({ blockedMs }) => blockedMs)));
    const figures =
      `${count} quiet writes, the longest ${longestMs} ms; ` +
      `the longest turn ${turnMs} ms of CPU time; ${mib} MiB`;
    console.log(`${burst}: ${JSON.stringify(outcomes)}; ${figures}`);
    const termOf = (all: readonly Standing[]) => Math.max(...all.map(({ term }) => term));
    return [
      ...(termOf(after) > termOf(before) ? ['an election has happened'] : []),
      ...(count === 0 ? ['no quiet write has ended'] : []),
      ...(outcomes['500'] ? ['a request has failed with the status 500'] : []),
      ...[...new Set(failures)].map((failure) => `a quiet write has failed at ${failure}`),
    ];
  }

  /** Requests go to the leader, which has the most to lose. */
  async #send(burst: string, url: string): Promise<Outcomes> {
    if (burst === IDLE_BURST) return outcomesOf(IDLE_CONNECTIONS, () => stayIdle(new URL(url)));
    const planned = HTTP_BURSTS[burst];
    if (planned === undefined) {
      const worker = this.#start('worker');
      const request = { burst: burst as WorkerBurst, secrets: this.#secrets };
      return worker.ask<Outcomes>({ type: 'burst', ...request }).finally(() => worker.kill());
    }
    const { count, isDevice, isStuck, line } = planned;
    const token = (isDevice ? this.#secrets[0] : this.secret) as string;
    const headers = { ...planned.headers, ...(isDevice && { 'coxswain-site': 'till-0' }) };
    const options = { ca: this.#ca, token, headers, isStuck, body: planned.body?.() };
    return outcomesOf(count, () =>
      sendRequest(url, line, {
        ...options,
        signal: AbortSignal.timeout(isStuck ? STUCK_MS : 60_000),
      }),
    );
  }

  async #startMembers(): Promise<void> {
    const members = this.listOf(MEMBERS).map(({ address, id }) => `${id}=${address}`);
    this.#members = MEMBERS.map((id) =>
      this.#start('member', { id, members: members.join(), http: this.httpOf(id) }),
    );
    await this.#standings();
    const post = (path: string, body: string) => {
      const options = { ca: this.#ca, token: this.secret, body };
      return sendRequest(this.#urls[0] as string, `POST /v1/${path}`, options);
    };
    for (let from = 0; from < ORDERS; from += ORDERS_PER_LOAD) {
      await post('machines/shop/load', String(from));
    }
    for (let first = 0; first < 40_000; first += 5000)
      await post('import/catalogue', fileOf(first));
    await post('import/prices', fileOf(0).replace(/,"key-200".*/, '}'));
    const [first] = this.#members as [DrillProcess];
    this.#secrets = await first.ask<string[]>({ type: 'devices', count: DEVICES });
  }

  #start(role: DrillSettings['role'], member?: DrillSettings['member']): DrillProcess {
    const name = member?.id ?? this.nameFor(role);
    const settings = { name, role, secret: this.secret, urls: this.#urls };
    return member ? this.fork({ ...settings, member }, [HEAP]) : this.fork(settings);
  }

  #standings(): Promise<readonly Standing[]> {
    return Promise.all(this.#members.map((member) => member.ask<Standing>({ type: 'standing' })));
  }
}

/** Rejects if the member closes the connection. */
async function stayIdle({ hostname, port }: URL): Promise<void> {
  const socket = connect(Number(port), hostname).resume();
  const closed = once(socket, 'close').then(() => Promise.reject('closed'));
  await Promise.race([closed, setTimeout(STUCK_MS)]).finally(() => socket.destroy());
}
