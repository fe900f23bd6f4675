// Answers the calls on one upgraded connection. Each request is authenticated and counted as if it
// had come by `POST /v1/calls`, with the headers of the request that asked for the upgrade.
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { MessageReader } from '../../encoding/framing/index.ts';
import { CoxswainError } from '../../errors.ts';
import { backgroundClock } from '../../host/index.ts';
import { frameError, plainView } from '../../lib/bytes.ts';
import type { Principal } from '../access/tokens.ts';
import type { RequestBudget, Reservation } from '../common/index.ts';
import { type ApiParts, principalOf } from '../exchange.ts';
import { KeyReader } from '../key-reader.ts';
import {
  CALLS_PROTOCOL,
  encodeValue,
  REFUSAL,
  REQUEST,
  RESPONSE,
  sendMessage,
} from '../protocol/index.ts';
import { requestError } from '../responses.ts';
import type { CallServer } from './call-server.ts';

/** Longer than a request may wait, and than a client keeps an idle connection. */
const SILENT_MS = 90_000;
/** The time for all bytes of one request, which is `requestTimeout` in `node:http`. */
const ARRIVAL_MS = 300_000;
/** Lets a client that is still sending read the refusal, before a reset discards it. */
const LINGER_MS = 1000;
const SWITCHING =
  'HTTP/1.1 101 Switching Protocols\r\n' +
  `connection: upgrade\r\nupgrade: ${CALLS_PROTOCOL}\r\n\r\n`;

export interface UpgradeParts extends ApiParts {
  readonly calls: CallServer;
  readonly budget: RequestBudget;
}

/** A request, from its first byte until its response is written. */
interface CurrentRequest {
  readonly principal: Principal;
  readonly reservation: Reservation;
  readonly begunMs: number;
  /** Undefined until the whole request has arrived. */
  end: (() => void) | undefined;
}

export class ServedConnection {
  readonly #parts: UpgradeParts;
  readonly #request: IncomingMessage;
  readonly #socket: Socket;
  readonly #reader: MessageReader;
  #current: CurrentRequest | undefined;
  #isOver = false;

  /** `head` is what has arrived after the headers of `request`. */
  constructor(parts: UpgradeParts, request: IncomingMessage, head: Uint8Array) {
    const { socket } = request;
    this.#parts = parts;
    this.#request = request;
    this.#socket = socket;
    this.#reader = new MessageReader(parts.calls.maxRequestBytes);
    const destroy = () => void socket.destroy();
    socket.on('error', destroy).on('end', destroy).setTimeout(SILENT_MS, destroy);
    socket.on('close', () => this.#end());
    socket.write(SWITCHING);
    if (head.length > 0) this.#receive(head);
    socket.on('data', (bytes: Uint8Array) => this.#receive(bytes));
  }

  #receive(bytes: Uint8Array): void {
    if (this.#isOver) return;
    try {
      this.#current ??= this.#begin();
      this.#requireArriving().reservation.add(bytes.length);
      this.#reader.push(plainView(bytes), this.#take);
      if (this.#reader.isAmidst) this.#requireInTime();
    } catch (error) {
      // A refusal would pass for the response to a request whose calls were made.
      if (this.#current?.end === undefined) this.#refuse(error);
      else this.#socket.destroy();
    }
  }

  #begin(): CurrentRequest {
    const { budget, clock } = this.#parts;
    const principal = principalOf(this.#parts, this.#request);
    const reservation = budget.open(principal.name ?? 'this machine');
    return { principal, reservation, begunMs: clock.now(), end: undefined };
  }

  #requireArriving(): CurrentRequest {
    if (this.#current !== undefined && this.#current.end === undefined) return this.#current;
    throw frameError('a request has come before the response to the last one');
  }

  #requireInTime(): void {
    if (this.#parts.clock.now() - this.#requireArriving().begunMs <= ARRIVAL_MS) return;
    const message = `the request did not arrive within ${ARRIVAL_MS} ms`;
    throw new CoxswainError('ERR_TIMEOUT', message, { retryable: true });
  }

  readonly #take = (kind: number, body: Uint8Array): boolean => {
    const current = this.#requireArriving();
    if (kind !== REQUEST) throw frameError(`a message of kind ${kind} is not a request`);
    const parts = this.#parts;
    const { principal, reservation } = current;
    parts.authenticator.requireUnchanged(this.#request, principal);
    const ended = new Promise<void>((resolve) => {
      current.end = () => {
        reservation.release();
        resolve();
      };
    });
    const reader = new KeyReader(parts.gateway, principal, reservation);
    const exchange = { request: this.#request, principal, reservation, reader, ended };
    parts.calls.respond(exchange, body, false).then(
      (response) => {
        if (this.#isOver) return;
        this.#current = undefined;
        reader.release();
        reservation.hold(response.length);
        sendMessage(this.#socket, RESPONSE, response, current.end);
      },
      (error: unknown) => this.#refuse(error),
    );
    return true;
  };

  #refuse(error: unknown): void {
    if (!(error instanceof CoxswainError)) this.#parts.mistakes.tell('a request failed', error, {});
    if (this.#isOver) return;
    this.#end();
    sendMessage(this.#socket, REFUSAL, encodeValue(requestError(error)));
    const cancel = backgroundClock.after(LINGER_MS, () => this.#socket.destroy());
    this.#socket.once('close', cancel).end();
  }

  #end(): void {
    this.#isOver = true;
    this.#current?.reservation.release();
    this.#current?.end?.();
    this.#current = undefined;
  }
}
