// A shared secret that members can begin to use in a rolling upgrade. Until `end`, a member that
// does not know the secret is still reached in plain text.
import type { Socket } from 'node:net';
import type { MemberId } from '../contracts/index.ts';
import type { Address } from '../host/index.ts';
import { lost, PLAIN, type Secured, type Security } from './security.ts';
import { createSharedSecret } from './shared-secret.ts';

/** Every TLS connection begins with this byte, and no plain hello does. */
const TLS_HANDSHAKE = 0x16;

export class PlainFallback implements Security {
  readonly refuseHost: Security['refuseHost'];
  readonly #secret: Security;
  readonly #plainSockets = new Set<Socket>();
  readonly #proofs = new Map<MemberId, boolean>();
  #hasEnded = false;
  #admitsPlain = false;

  constructor(secret: string | readonly string[], refuseHost: Security['refuseHost']) {
    this.refuseHost = refuseHost;
    this.#secret = createSharedSecret(secret);
  }

  /** Otherwise, plain callers are admitted only once a member has answered a call in plain text. */
  admitPlainCallers(): void {
    this.#admitsPlain = true;
  }

  /** Whether the latest connection with this member had the secret. Undefined if there was none. */
  hasProved(id: MemberId): boolean | undefined {
    return this.#proofs.get(id);
  }

  /** From now on, every connection needs the secret. */
  end(): void {
    this.#hasEnded = true;
    for (const socket of this.#plainSockets) socket.destroy();
  }

  /** Each call tries the secret first, so two members that share it never stay in plain text. */
  async dial(at: Address, attempt: number, signal: AbortSignal): Promise<Secured> {
    try {
      return this.#noted(await this.#secret.dial(at, attempt, signal), true);
    } catch (error) {
      if (this.#hasEnded || signal.aborted || !isOfHandshake(error)) throw error;
    }
    return this.#inPlainText(await PLAIN.dial(at, attempt, signal));
  }

  async accept(caller: Socket): Promise<Secured> {
    if ((await firstByteOf(caller)) === TLS_HANDSHAKE) {
      return this.#noted(await this.#secret.accept(caller), true);
    }
    const secured = await PLAIN.accept(caller);
    return this.#admitsPlain ? this.#inPlainText(secured) : refused(secured);
  }

  #inPlainText(secured: Secured): Secured {
    if (this.#hasEnded) return refused(secured);
    const { socket } = secured;
    this.#plainSockets.add(socket.once('close', () => this.#plainSockets.delete(socket)));
    return this.#noted(secured, false);
  }

  #noted({ socket }: Secured, hasProved: boolean): Secured {
    const refuse = (id: MemberId) => {
      this.#proofs.set(id, hasProved);
      this.#admitsPlain ||= !hasProved;
      return undefined;
    };
    return { socket, refuse };
  }
}

/** The refusal is sent in answer to the hello, so the other side can log it too. */
function refused({ socket }: Secured): Secured {
  const advice =
    'Run all members as one user with one home directory, or give all the same COXSWAIN_SECRET';
  return { socket, refuse: (id) => `${id} has not proved the members' secret. ${advice}` };
}

/** False if nobody listens, or the connection broke: plain text would not help then. */
function isOfHandshake(error: unknown): boolean {
  return /^ERR_(SSL_|TRANSPORT$)|^EPROTO$/.test((error as NodeJS.ErrnoException).code ?? '');
}

/** Leaves the byte in the socket. */
function firstByteOf(socket: Socket): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    socket.once('close', () => reject(lost('the connection was closed')));
    socket.once('readable', () => {
      const bytes: Buffer | null = socket.read();
      if (bytes === null) return void socket.destroy();
      socket.unshift(bytes);
      resolve(bytes[0]);
    });
  });
}
