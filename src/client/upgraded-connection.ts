// The client's side of an upgraded connection. It carries one request at a time.
import type { Socket } from 'node:net';
import { MessageReader } from '../encoding/framing/index.ts';
import {
  decodeError,
  decodeValue,
  REFUSAL,
  REQUEST,
  RESPONSE,
  sendMessage,
} from '../http/protocol/index.ts';
import { frameError, plainView } from '../lib/bytes.ts';
import type { Posted } from './options.ts';

/** A transaction is never split, and may be this long. */
export const MAX_RESPONSE_BYTES: number = 1024 * 1024 * 1024;
/** An idle client asks for the revision every few seconds, which keeps one connection open. */
const IDLE_MS = 10_000;

/** The cause of the error for a request whose member has sent nothing for too long. */
export class MemberSilence extends Error {}

export interface ConnectionOwner {
  /** The connection can take the next request. */
  idle(connection: UpgradedConnection): void;
  closed(connection: UpgradedConnection): void;
  /** The error for a request that got no response. */
  lost(cause: Error): Error;
}

interface PendingResponse {
  readonly resolve: (body: Uint8Array) => void;
  readonly reject: (error: Error) => void;
  isArriving: boolean;
}

export class UpgradedConnection {
  readonly #socket: Socket;
  readonly #owner: ConnectionOwner;
  readonly #reader = new MessageReader(MAX_RESPONSE_BYTES);
  #pending: PendingResponse | undefined;

  constructor(socket: Socket, owner: ConnectionOwner) {
    this.#socket = socket;
    this.#owner = owner;
    socket.on('data', (bytes: Uint8Array) => this.#receive(bytes));
    socket.on('timeout', () => this.#timedOut());
    socket.on('error', (error) => this.close(error));
    socket.on('end', () => this.close()).on('close', () => this.close());
    socket.setNoDelay(true).setTimeout(IDLE_MS).unref();
  }

  /** The body rejects with the member's refusal, and after `silentMs` without a byte. */
  request(bytes: Uint8Array, silentMs: number): Posted {
    const socket = this.#socket;
    // Each byte restarts the timer. Setting a timeout would create a new one.
    if (socket.timeout !== silentMs) socket.setTimeout(silentMs);
    socket.ref();
    const body = new Promise<Uint8Array>((resolve, reject) => {
      this.#pending = { resolve, reject, isArriving: false };
    });
    const pending = this.#pending;
    sendMessage(socket, REQUEST, bytes);
    // After the response, the connection may carry another caller's request.
    const abort = () => void (this.#pending === pending && this.close());
    return { body, abort, isStuck: () => pending?.isArriving === false };
  }

  close(cause?: Error): void {
    this.#socket.destroy();
    this.#owner.closed(this);
    this.#pending?.reject(this.#owner.lost(cause ?? new Error('the connection was closed')));
    this.#pending = undefined;
  }

  #receive(bytes: Uint8Array): void {
    if (this.#pending !== undefined) this.#pending.isArriving = true;
    try {
      this.#reader.push(plainView(bytes), this.#take);
    } catch (error) {
      this.close(error as Error);
    }
  }

  readonly #take = (kind: number, body: Uint8Array): boolean => {
    const pending = this.#pending;
    const refusal = kind === REFUSAL ? decodeError(decodeValue(body, 'member')) : undefined;
    if (pending === undefined || (kind !== RESPONSE && refusal === undefined)) {
      throw frameError('it sent a message that is not a response');
    }
    this.#pending = undefined;
    if (refusal !== undefined) {
      this.close();
      pending.reject(refusal);
      return false;
    }
    this.#socket.unref();
    this.#owner.idle(this);
    pending.resolve(body);
    return true;
  };

  #timedOut(): void {
    const { timeout } = this.#socket;
    if (this.#pending === undefined && timeout !== IDLE_MS) this.#socket.setTimeout(IDLE_MS);
    else this.close(new MemberSilence(`it was silent for ${timeout} ms`));
  }
}
