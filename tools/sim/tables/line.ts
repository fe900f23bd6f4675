// The sockets between the library and a server. A cut loses an answer of the server, so the library
// cannot know whether its last statement, perhaps a commit, has taken effect. A silence does the
// same without any error: the present sockets stay open and deliver nothing, while new ones work.
import { Socket } from 'node:net';

export class Line {
  readonly #sockets = new Set<Socket>();
  readonly #silent = new Set<Socket>();
  #answersLeft = Number.POSITIVE_INFINITY;
  #isSilenceNext = false;
  /** How often an answer was lost. */
  cuts = 0;
  /** Is called when a silent socket has lost an answer. */
  onSilence: () => void = () => undefined;

  createSocket(): Socket {
    const socket = new Socket().setNoDelay();
    const push = socket.push.bind(socket);
    socket.push = (chunk, encoding) => {
      // A silent socket does not learn either that the server has closed it.
      const isLost = chunk === null ? this.#silent.has(socket) : this.#loses(socket);
      return isLost || push(chunk, encoding);
    };
    this.#sockets.add(socket);
    return socket.on('close', () => {
      this.#sockets.delete(socket);
      this.#silent.delete(socket);
    });
  }

  /** Ends all connections once, instead of delivering the answer after the next `answers`. */
  cutAfter(answers: number): void {
    this.#answersLeft = answers;
    this.#isSilenceNext = false;
  }

  /** The same, but the connections go silent. */
  silenceAfter(answers: number): void {
    this.#answersLeft = answers;
    this.#isSilenceNext = true;
  }

  /** Ends all connections now. */
  cut(): void {
    this.#reset(this.#sockets);
  }

  /** Cancels a fault that has not happened, and ends the silent connections. */
  spare(): void {
    this.#answersLeft = Number.POSITIVE_INFINITY;
    if (this.#silent.size > 0) this.#reset(this.#silent);
  }

  #loses(socket: Socket): boolean {
    if (!this.#silent.has(socket)) {
      if (this.#answersLeft-- > 0) return false;
      this.#answersLeft = Number.POSITIVE_INFINITY;
      if (!this.#isSilenceNext) {
        this.#reset(this.#sockets);
        return true;
      }
      for (const each of this.#sockets) this.#silent.add(each);
    }
    this.cuts++;
    this.onSilence();
    return true;
  }

  #reset(sockets: ReadonlySet<Socket>): void {
    this.cuts++;
    const reset = Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' });
    for (const socket of sockets) socket.destroy(reset);
  }
}
