// The sockets between the library and a server. A cut loses an answer of the server, so the library
// cannot know whether its last statement, perhaps a commit, has taken effect.
import { Socket } from 'node:net';

export class Line {
  readonly #sockets = new Set<Socket>();
  #answersLeft = Number.POSITIVE_INFINITY;
  cuts = 0;

  createSocket(): Socket {
    const socket = new Socket().setNoDelay();
    const push = socket.push.bind(socket);
    socket.push = (chunk, encoding) =>
      chunk !== null && this.#loses() ? false : push(chunk, encoding);
    this.#sockets.add(socket);
    return socket.on('close', () => this.#sockets.delete(socket));
  }

  /** Ends all connections once, instead of delivering the answer after the next `answers`. */
  cutAfter(answers: number): void {
    this.#answersLeft = answers;
  }

  spare(): void {
    this.#answersLeft = Number.POSITIVE_INFINITY;
  }

  #loses(): boolean {
    if (this.#answersLeft-- > 0) return false;
    this.spare();
    this.cuts++;
    const reset = Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' });
    for (const socket of this.#sockets) socket.destroy(reset);
    return true;
  }
}
