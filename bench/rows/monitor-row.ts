// The row of the monitor bench: writers that never pause, while monitoring is switched on and off.
// Whatever else changes on the machine strikes both.
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { createInspector, type InspectedNode } from 'coxswain/inspector';
import { type MonitoredNode, nodeMetrics, prometheusText } from 'coxswain/monitor';
import { ClosedLoop } from './closed-loop.ts';
import type { MonitorResult, MonitorSpec } from './row-types.ts';
import { openService } from './services.ts';

type Watched = InspectedNode & MonitoredNode;

/** After fewer readings, the row would measure the compiler. */
const WARM_READINGS = 300;

export async function measureMonitor(spec: MonitorSpec): Promise<MonitorResult> {
  const service = await openService({ target: 'leader', codec: 'raw', action: 'propose' });
  await using monitoring = await Monitoring.open(service.nodes);
  const loop = new ClosedLoop(service.act, spec.inFlight);
  const running = loop.run();
  await Promise.race([monitoring.warmUp(), running]);
  const measure = async (): Promise<number> => {
    const [cpu, begun] = [process.cpuUsage(), loop.begun];
    await Promise.race([sleep(spec.windowMs), running]);
    const { system, user } = process.cpuUsage(cpu);
    return (system + user) / (loop.begun - begun);
  };
  await Promise.race([sleep(spec.warmMs), running]);
  const offUs = [await measure()];
  const onUs: number[] = [];
  for (let pair = 0; pair < spec.pairs; pair++) {
    await monitoring.start();
    onUs.push(await measure());
    await monitoring.stop();
    offUs.push(await measure());
  }
  loop.endWindow();
  await running;
  await service.close();
  return { offUs, onUs };
}

/** An inspector with one open page, and a scraper. Both visitors are in a process of their own. */
class Monitoring implements AsyncDisposable {
  readonly #nodes: readonly Watched[];
  readonly #visitor: ChildProcess;
  readonly #server = createServer((request, response) => this.#answer(request, response));
  #inspector: ReturnType<typeof createInspector> | undefined;

  private constructor(nodes: readonly Watched[], visitor: ChildProcess) {
    this.#nodes = nodes;
    this.#visitor = visitor;
  }

  static async open(nodes: readonly Watched[]): Promise<Monitoring> {
    const visitor = fork(new URL('./visitor-process.ts', import.meta.url));
    const monitoring = new Monitoring(nodes, visitor);
    await once(visitor, 'message');
    await once(monitoring.#server.listen(0, '127.0.0.1'), 'listening');
    return monitoring;
  }

  /** All readings in one turn can take longer than an election timeout. */
  async warmUp(): Promise<void> {
    for (let reading = 0; reading < WARM_READINGS; reading++) {
      this.#metrics();
      await nextTurn();
    }
  }

  async start(): Promise<void> {
    this.#inspector = createInspector({ nodes: this.#nodes, access: () => true });
    this.#visitor.send((this.#server.address() as AddressInfo).port);
    await once(this.#visitor, 'message');
  }

  /** The visitor notices that its stream ends. */
  async stop(): Promise<void> {
    const ended = once(this.#visitor, 'message');
    await this.#inspector?.close();
    await ended;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#inspector?.close();
    this.#visitor.disconnect();
    this.#server.closeAllConnections();
    this.#server.close();
  }

  #answer(request: IncomingMessage, response: ServerResponse): void {
    if (request.url === '/metrics') response.end(this.#metrics());
    else this.#inspector?.(request, response);
  }

  #metrics(): string {
    return prometheusText(this.#nodes.map(nodeMetrics));
  }
}
