// Carries requests and responses over persistent connections, between clusters whose members can
// reach each other directly.

import type {
  AskOptions,
  Clock,
  MemberId,
  SyncAnswer,
  SyncCarrier,
  Transport,
} from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { checkFunctions, checkObject, systemClock } from '../host/index.ts';
import { checkKnown } from '../lib/check-arguments.ts';
import { MAX_MESSAGE_BYTES } from './compression.ts';
import { FrameClient } from './frame-client.ts';
import { FrameSender } from './frame-sender.ts';
import { FrameServer } from './frame-server.ts';
import { type ControlFrame, decodeFrame, type MessageFragment } from './frames.ts';
import { checkMemberAddress, parseMember } from './member-address.ts';
import { OpenCalls } from './open-calls.ts';

/** The options of `TransportCarrier`. */
export interface TransportCarrierOptions {
  /**
   * The name of this member, and the address at which other sites reach its transport:
   * `a@10.1.0.1:7100`. Other sites list the same string in their `addresses` for this site.
   */
  readonly address: string;
  /** Default: the system clock. */
  readonly clock?: Clock;
}

/** A transport only connects members of the same cluster, so all carriers share this ID. */
const CLUSTER_ID = 'c0c5'.repeat(4);

/**
 * Connects sites over a `Transport`, such as a `TcpTransport`. The carrier owns the transport, so a
 * node needs a separate one. The transport knows the member `a` of the site `eu` as `eu/a`, and by
 * authenticating that name it authenticates the site.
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
  readonly #client: FrameClient;
  readonly #calls: OpenCalls;
  #server: FrameServer | undefined;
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
    this.#client = new FrameClient(this.#sender, clock);
    this.#calls = new OpenCalls(closed, clock);
  }

  /**
   * Opens the transport. If that fails, for example because the port is in use, it rejects with the
   * transport's error and can be called again.
   */
  async open(site: string, handler: SyncAnswer): Promise<void> {
    const { address, id } = parseMember(site, this.#address);
    if (this.#server !== undefined) {
      const text = 'this TransportCarrier was opened before: create a new one for each engine';
      throw new CoxswainError('ERR_TRANSPORT', text);
    }
    const server = new FrameServer(site, handler, this.#sender, this.#clock);
    this.#server = server;
    const self = { clusterId: CLUSTER_ID, id, address, incarnation: '0'.repeat(14) };
    const receive = (from: MemberId, frame: Uint8Array) => {
      const content = decode(frame);
      if (content !== undefined) this.#dispatch(server, from, content);
    };
    try {
      await this.#transport.open({ ...self, protocolVersion: 1 }, receive);
    } catch (error) {
      this.#server = undefined;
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
   * Sends a request to the member that `address` names: `a@10.2.0.1:7100`. Rejects with
   * ERR_TRANSPORT if the transport cannot connect to that member, or if either side refuses the
   * other. The message says why.
   */
  async ask(
    site: string,
    address: string,
    request: Uint8Array,
    options: AskOptions,
  ): Promise<Uint8Array> {
    if (!this.#isOpen) throw new CoxswainError('ERR_CLOSED', 'this TransportCarrier is not open');
    const member = parseMember(site, address);
    const call = (until: AbortSignal) =>
      this.#client.request(member, request, options.timeoutMs, until);
    return this.#calls.outgoing(member.id, options, call);
  }

  /** Aborts all pending requests in both directions, and closes the transport. */
  async close(): Promise<void> {
    this.#calls.close();
    await this.#server?.close();
    this.#sender.close();
    await this.#transport.close();
  }

  #dispatch(server: FrameServer, from: MemberId, content: MessageFragment | ControlFrame): void {
    if (content.kind === 'lost') this.#client.onLost(from, content.number);
    else if (content.kind === 'cancel' || content.kind === 'probe') server.onControl(from, content);
    else if (content.kind === 'request') server.onFragment(from, content as MessageFragment);
    else this.#client.onFragment(from, content as MessageFragment);
  }
}

/** An unreadable frame is treated as lost: a later release may add kinds of frames. */
function decode(frame: Uint8Array): MessageFragment | ControlFrame | undefined {
  try {
    return decodeFrame(frame);
  } catch {
    return undefined;
  }
}

function closed(): CoxswainError {
  return new CoxswainError('ERR_CLOSED', 'this TransportCarrier was closed');
}
