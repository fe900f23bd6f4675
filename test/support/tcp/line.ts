// A proxy before a member that a test can break, freeze and reset.
import { connect, createServer, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import { parseAddress } from '../../../src/host/socket-address.ts';
import { freePort } from './members.ts';

export class Line {
  readonly address: string;
  readonly #calls = new Set<readonly [Socket, Socket]>();
  /** True: resets every call at once. */
  isBroken = false;
  /** The number of calls so far. */
  calls = 0;

  private constructor(address: string) {
    this.address = address;
  }

  static async to(target: string): Promise<Line> {
    const line = new Line(`127.0.0.1:${await freePort()}`);
    const server = createServer((caller) => line.#connect(caller, target));
    await new Promise<void>((resolve) => {
      server.listen(parseAddress('line', line.address), resolve);
    });
    onTestFinished(() => {
      server.close();
      line.reset();
    });
    return line;
  }

  /** The number of open calls. */
  get open(): number {
    return this.#calls.size;
  }

  /** Stops passing data on without closing anything, as when a machine loses its power. */
  freeze(): void {
    for (const [caller, called] of this.#calls) {
      caller.unpipe(called).pause();
      called.unpipe(caller).pause();
    }
  }

  reset(): void {
    for (const [caller, called] of this.#calls) {
      caller.resetAndDestroy();
      called.resetAndDestroy();
    }
  }

  #connect(caller: Socket, target: string): void {
    this.calls++;
    if (this.isBroken) {
      caller.resetAndDestroy();
      return;
    }
    const called = connect(parseAddress('target', target));
    const call = [caller, called] as const;
    this.#calls.add(call);
    for (const socket of call) {
      socket.on('error', () => undefined);
      socket.on('close', () => {
        this.#calls.delete(call);
        caller.destroy();
        called.destroy();
      });
    }
    caller.pipe(called).pipe(caller);
  }
}
