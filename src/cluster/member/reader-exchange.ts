// Asks other members for their readers of `live`, and answers their questions. The messages are
// JSON, and go over the members' own transport, because members need not know each other's URLs.
import type { Clock, MemberId } from '../../contracts/index.ts';
import {
  type HeardReaders,
  isReaderReport,
  type ReaderPeers,
  type ReaderTable,
} from '../../http/internal.ts';
import type { AnnouncingTransport } from '../membership/announcing-transport.ts';

type ReaderMessage =
  | { readonly type: 'list-readers'; readonly namespace: string }
  | ({ readonly type: 'readers'; readonly namespace: string } & HeardReaders);

type SideTransport = Pick<AnnouncingTransport, 'onSideMessage' | 'sendSideMessage' | 'supports'>;
type Settle = (answer: HeardReaders | undefined) => void;

const ANSWER_MS = 1000;
/** Room for the headers of a frame. */
const ENVELOPE_BYTES = 64;

export class ReaderExchange implements ReaderPeers {
  readonly #transport: SideTransport;
  readonly #table: ReaderTable;
  readonly #clock: Clock;
  /** By namespace and member. Requests for the same list share one question. */
  readonly #waiting = new Map<string, Settle[]>();

  constructor(transport: SideTransport, table: ReaderTable, clock: Clock) {
    this.#transport = transport;
    this.#table = table;
    this.#clock = clock;
    transport.onSideMessage = (from, body) => this.#receive(from, body);
  }

  ask(member: MemberId, namespace: string): Promise<HeardReaders | undefined> {
    const key = `${namespace}/${member}`;
    return new Promise((resolve) => {
      const waiting = this.#waiting.get(key);
      if (waiting !== undefined) return void waiting.push(resolve);
      const question = encode({ type: 'list-readers', namespace });
      if (!this.#transport.sendSideMessage(member, question)) return resolve(undefined);
      const cancel = this.#clock.after(ANSWER_MS, () => this.#settle(key, undefined));
      this.#waiting.set(key, [() => cancel(), resolve]);
    });
  }

  #settle(key: string, answer: HeardReaders | undefined): void {
    for (const settle of this.#waiting.get(key) ?? []) settle(answer);
    this.#waiting.delete(key);
  }

  #receive(from: MemberId, body: Uint8Array): void {
    const message = decode(body);
    if (message?.type === 'readers') this.#settle(`${message.namespace}/${from}`, message);
    else if (message !== undefined) this.#answer(from, message.namespace);
  }

  #answer(to: MemberId, namespace: string): void {
    const maxBytes = this.#transport.supports.maxFrameBytes - ENVELOPE_BYTES;
    for (let { isTruncated, readers } = this.#table.list(namespace); ; isTruncated = true) {
      const body = encode({ type: 'readers', namespace, readers, isTruncated });
      if (body.length <= maxBytes || readers.length === 0) {
        return void this.#transport.sendSideMessage(to, body);
      }
      readers = readers.slice(0, Math.floor((0.9 * readers.length * maxBytes) / body.length));
    }
  }
}

function encode(message: ReaderMessage): Uint8Array {
  return Buffer.from(JSON.stringify(message));
}

/** Returns undefined for a malformed message, and for a type from a later release. */
function decode(body: Uint8Array): ReaderMessage | undefined {
  try {
    const message: ReaderMessage = JSON.parse(new TextDecoder().decode(body));
    if (typeof message.namespace !== 'string') return undefined;
    const isAnswer = message.type === 'readers' && message.readers.every(isReaderReport);
    return isAnswer || message.type === 'list-readers' ? message : undefined;
  } catch {
    return undefined;
  }
}
