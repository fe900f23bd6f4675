// The frames between a client and a member: the command's number, its length and its bytes. What is
// sent in one turn of the event loop leaves in one write.
import type { Socket } from 'node:net';

type Frame = readonly [number: number, body: Uint8Array];

const HEAD_BYTES = 8;

export class Frames {
  readonly #socket: Socket;
  #waiting: Frame[] = [];
  #rest: Buffer = Buffer.alloc(0);

  constructor(socket: Socket, receive: (...frame: Frame) => void) {
    this.#socket = socket.setNoDelay(true);
    socket.on('data', (chunk: Buffer) => {
      this.#rest = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
      for (let frame = this.#take(); frame !== undefined; frame = this.#take()) receive(...frame);
    });
  }

  send(number: number, body: Uint8Array): void {
    if (this.#waiting.push([number, body]) === 1) process.nextTick(() => this.#flush());
  }

  #take(): Frame | undefined {
    const rest = this.#rest;
    if (rest.length < HEAD_BYTES) return undefined;
    const end = HEAD_BYTES + rest.readUInt32LE(4);
    if (rest.length < end) return undefined;
    this.#rest = rest.subarray(end);
    return [rest.readUInt32LE(0), rest.subarray(HEAD_BYTES, end)];
  }

  #flush(): void {
    const length = this.#waiting.reduce((sum, [, body]) => sum + HEAD_BYTES + body.length, 0);
    const block = Buffer.allocUnsafe(length);
    let at = 0;
    for (const [number, body] of this.#waiting) {
      at = block.writeUInt32LE(number, at);
      at = block.writeUInt32LE(body.length, at);
      block.set(body, at);
      at += body.length;
    }
    this.#waiting = [];
    this.#socket.write(block);
  }
}
