// The deployment of the example, with proxies between its members, and with a list of findings.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { LocalDeployment } from '../../../examples/25-deployment/local-deployment.ts';
import { IDS, type Id } from '../../../examples/25-deployment/local-files.ts';
import type { ClusterClient } from '../../../src/client/index.ts';
import { createClient } from '../../../src/client/internal.ts';
import type { Cut, Routes } from './network-thread.ts';

export class DeployedSite {
  readonly deployment: LocalDeployment;
  readonly findings: string[] = [];
  readonly credentials: { readonly ca: string; readonly token: string };
  /** The one address. */
  readonly urls: readonly string[];
  readonly memberUrls: readonly string[];
  readonly #network: Worker;
  readonly #routes: Routes;
  readonly #startedMs = performance.now();
  #phase = 'the start';

  static async create(folder: string): Promise<DeployedSite> {
    const deployment = await LocalDeployment.create(folder);
    const script = new URL('network-thread.ts', import.meta.url);
    const network = new Worker(script, { workerData: deployment.ports.raft });
    const [routes] = await once(network, 'message');
    return new DeployedSite(deployment, network, routes);
  }

  private constructor(deployment: LocalDeployment, network: Worker, routes: Routes) {
    this.deployment = deployment;
    const token = randomBytes(24).toString('hex');
    this.credentials = { ca: deployment.read('ca.pem'), token };
    // The load uses more namespaces than a service's token grants.
    const writer = { name: 'drill', token, may: 'write' };
    for (const id of IDS) {
      this.#edit(`${id}.tokens.json`, (text) => JSON.stringify([...JSON.parse(text), writer]));
    }
    this.urls = [deployment.urlOf('nginx')];
    this.memberUrls = IDS.map((id) => deployment.urlOf(id));
    this.#network = network;
    this.#routes = routes;
    // On loopback, every client could reach the URLs that the members name, and would avoid nginx.
    for (const id of IDS) this.#edit(`${id}.sh`, (text) => text.replace(/.*HTTP_URLS.*/, ''));
    const log = "log_format route '$msec $uri $status $request_time $upstream_addr';";
    this.#edit('nginx.conf', (text) =>
      text.replace('access_log off;', () => `${log} access_log access.log route;`),
    );
  }

  async start(id: Id): Promise<void> {
    await this.deployment.start(id, {
      COXSWAIN_SITE: 'centre',
      COXSWAIN_DEVICES: 'true',
      NODE_OPTIONS: `--import=${new URL('reroute.js', import.meta.url)}`,
      ROUTES: JSON.stringify(this.#routes[id]),
    });
  }

  /** Clients and nginx still reach the member. */
  async cut(id: Id, isCut: boolean): Promise<void> {
    this.#network.postMessage({ id, isCut } satisfies Cut);
    await once(this.#network, 'message');
  }

  /** Adds an admin's token to the files of these members, and to `new.token`. */
  addToken(ids: readonly Id[], token: string = randomBytes(24).toString('hex')): string {
    const added = { name: 'new', token, may: 'admin' };
    writeFileSync(join(this.deployment.folder, 'new.token'), token);
    for (const id of ids) {
      this.#edit(`${id}.tokens.json`, (text) => JSON.stringify([...JSON.parse(text), added]));
    }
    return token;
  }

  /** The member to which nginx sends the device first. */
  get memberOfDevice(): Id {
    const port = / \/sync \S+ \S+ [\d.]+:(\d+)/.exec(this.deployment.read('access.log'))?.[1];
    return IDS.find((id) => this.deployment.ports.https[id] === Number(port)) as Id;
  }

  async statusOf(id: Id): Promise<{ readonly leader?: string; readonly term: number }> {
    const direct = { COXSWAIN_URLS: this.deployment.urlOf(id) };
    return JSON.parse(await this.deployment.command(['status', '--json'], direct));
  }

  connect(
    urls: readonly string[],
    token: string = this.deployment.read('operator.token'),
  ): ClusterClient {
    return createClient({ ...this.credentials, urls, token });
  }

  /** Later findings are named after this phase. */
  begin(phase: string): void {
    this.#phase = phase;
    console.log(`${this.#time}  ${phase}`);
  }

  find(finding: string): void {
    this.findings.push(`${this.#time}  ${this.#phase}: ${finding}`);
  }

  async close(): Promise<void> {
    await this.deployment.close();
    await this.#network.terminate();
  }

  get #time(): string {
    return `${((performance.now() - this.#startedMs) / 1000).toFixed(1).padStart(6)} s`;
  }

  #edit(file: string, change: (text: string) => string): void {
    const path = join(this.deployment.folder, file);
    writeFileSync(`${path}.new`, change(this.deployment.read(file)));
    renameSync(`${path}.new`, path);
  }
}
