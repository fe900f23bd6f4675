// Carries questions and answers between clusters that reach each other's members, over connections
// that stay open.
import type {
  AskOptions,
  Clock,
  MemberId,
  SyncAnswer,
  SyncCarrier,
  Transport,
} from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { checkFunctions, checkKnown, checkObject, systemClock } from '../host/index.ts';
import { MAX_MESSAGE_BYTES } from './compression.ts';
import { FrameAsking } from './frame-client.ts';
import { FrameSender } from './frame-sender.ts';
import { FrameAnswering } from './frame-server.ts';
import { decodeFrame, type Part, type Signal } from './frames.ts';
import { checkMemberAddress, parseMember } from './member-address.ts';
import { OpenCalls } from './open-calls.ts';

export interface TransportCarrierOptions {
  /**
   * The name of this member, and where other sites reach its transport: `a@10.1.0.1:7100`. They
   * have the same text in the `addresses` of this site.
   */
  readonly address: string;
  /** Default: the system's. */
  readonly clock?: Clock;
}

/** Members only connect with their own cluster. This is the one of all carriers. */
const CLUSTER_ID = 'c0c5'.repeat(4);

/**
 * Connects sites over a `Transport`, such as a `TcpTransport`. It belongs to the carrier: a node
 * needs another one. To the transport, the member `a` of the site `eu` is called `eu/a`, and
 * whatever the transport accepts as proof of that name proves the site.
 *
 * ```ts
 * const tls = { cert, key, ca }; // the certificate has the DNS name `eu/a`
 * const carrier = new TransportCarrier(new TcpTransport({ tls }), { address: 'a@10.1.0.1:7100' });
 * const peers = [{ site: 'us', addresses: ['a@10.2.0.1:7100', 'b@10.2.0.2:7100'] }];
 * ```
 */
export class TransportCarrier implements SyncCarrier {
  readonly supports: SyncCarrier['supports'] = { maxMessageBytes: MAX_MESSAGE_BYTES };
  readonly #transport: Transport;
  readonly #address: string;
  readonly #clock: Clock;
  readonly #sender: FrameSender;
  readonly #asking: FrameAsking;
  readonly #calls: OpenCalls;
  #answering: FrameAnswering | undefined;
  #isOpen = false;

  /** Throws ERR_INVALID_OPTION. */
  constructor(transport: Transport, options: TransportCarrierOptions) {
    checkFunctions('transport', transport, ['open', 'setPeers', 'send', 'close']);
    checkObject('options', options);
    checkKnown('', options, ['address', 'clock']);
    const { address, clock = systemClock } = options;
    checkMemberAddress(address);
    checkFunctions('clock', clock, ['now', 'after', 'soon']);
    this.#transport = transport;
    this.#address = address;
    this.#clock = clock;
    this.#sender = new FrameSender(transport, clock);
    this.#asking = new FrameAsking(this.#sender, clock);
    this.#calls = new OpenCalls(closed, clock);
  }

  /**
   * Opens the transport. Rejects with its error, for example when the port is taken. It can then be
   * called again.
   */
  async open(site: string, answer: SyncAnswer): Promise<void> {
    const { address, id } = parseMember(site, this.#address);
    if (this.#answering !== undefined) {
      const text = 'this TransportCarrier was opened before: create a new one for each engine';
      throw new CoxswainError('ERR_TRANSPORT', text);
    }
    const answering = new FrameAnswering(site, answer, this.#sender, this.#clock);
    this.#answering = answering;
    const self = { clusterId: CLUSTER_ID, id, address, incarnation: '0'.repeat(14) };
    const receive = (from: MemberId, frame: Uint8Array) => {
      const content = decode(frame);
      if (content !== undefined) this.#take(answering, from, content);
    };
    try {
      await this.#transport.open({ ...self, protocolVersion: 1 }, receive);
    } catch (error) {
      this.#answering = undefined;
      throw error;
    }
    this.#isOpen = true;
  }

  /** Throws ERR_INVALID_OPTION for an address that is malformed, or that the transport refuses. */
  checkAddress(site: string, address: string): void {
    const member = parseMember(site, address);
    this.#transport.checkAddress?.(member.address);
  }

  /**
   * `address` names a member of the site, and where it is: `a@10.2.0.1:7100`. Rejects with
   * ERR_TRANSPORT when the transport cannot connect with that member, or when one of the two
   * refuses the other one. The message says why.
   */
  async ask(
    site: string,
    address: string,
    question: Uint8Array,
    options: AskOptions,
  ): Promise<Uint8Array> {
    if (!this.#isOpen) throw new CoxswainError('ERR_CLOSED', 'this TransportCarrier is not open');
    const member = parseMember(site, address);
    const call = (until: AbortSignal) =>
      this.#asking.ask(member, question, options.timeoutMs, until);
    return this.#calls.ask(member.id, options, call);
  }

  /** Ends all questions in both directions, and closes the transport. */
  async close(): Promise<void> {
    this.#calls.close();
    await this.#answering?.close();
    this.#sender.close();
    await this.#transport.close();
  }

  #take(answering: FrameAnswering, from: MemberId, content: Part | Signal): void {
    if (content.kind === 'lost') this.#asking.lose(from, content.number);
    else if (content.kind === 'leave' || content.kind === 'probe') answering.hear(from, content);
    else if (content.kind === 'question') answering.take(from, content as Part);
    else this.#asking.take(from, content as Part);
  }
}

/** A frame that cannot be read is a lost one: a later release may have more kinds of them. */
function decode(frame: Uint8Array): Part | Signal | undefined {
  try {
    return decodeFrame(frame);
  } catch {
    return undefined;
  }
}

function closed(): CoxswainError {
  return new CoxswainError('ERR_CLOSED', 'this TransportCarrier was closed');
}
