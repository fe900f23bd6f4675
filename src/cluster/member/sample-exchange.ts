// Fetches the leader's sample for a follower's inspector, because only the leader hears from every
// member. Like the lists of readers, samples travel as JSON over the members' own transport.
import type { Clock, MemberId } from '../../contracts/index.ts';
import type { InspectedNode } from '../../inspector/index.ts';
import { type MemberSample, NodeSampler } from '../../inspector/internal.ts';
import { isPlainObject } from '../../lib/check-arguments.ts';
import type { AnnouncingTransport } from '../membership/announcing-transport.ts';

type SampleMessage =
  { readonly type: 'get-sample' } | { readonly type: 'sample'; readonly sample: MemberSample };

type SampleTransport = Pick<AnnouncingTransport, 'onSideMessage' | 'sendSideMessage'>;

/** The inspector asks twice a second, so one answer may be lost. */
const FRESH_MS = 1250;

export class SampleExchange {
  readonly #transport: SampleTransport;
  readonly #sampler: NodeSampler;
  readonly #clock: Clock;
  #heard: { readonly sample: MemberSample; readonly atMs: number } | undefined;

  /** The transport's earlier listener still gets every message. */
  constructor(transport: SampleTransport, node: InspectedNode, clock: Clock) {
    this.#transport = transport;
    this.#sampler = new NodeSampler(node);
    this.#clock = clock;
    const { onSideMessage } = transport;
    transport.onSideMessage = (from, body) => {
      onSideMessage?.(from, body);
      this.#receive(from, decode(body));
    };
  }

  /** Returns a fresh sample of this member's leader, if there is one, and asks for the next. */
  leaderSample({ leader, member, term }: MemberSample): MemberSample | undefined {
    if (leader === undefined || leader === member) return undefined;
    this.#send(leader, { type: 'get-sample' });
    if (this.#heard === undefined) return undefined;
    const { atMs, sample } = this.#heard;
    const isCurrent = sample.role === 'leader' && sample.term === term;
    return isCurrent && this.#clock.now() - atMs <= FRESH_MS ? sample : undefined;
  }

  #receive(from: MemberId, message: SampleMessage | undefined): void {
    const [wallMs, nowMs] = [this.#clock.wallMs(), this.#clock.now()];
    if (message?.type === 'get-sample') {
      this.#send(from, { type: 'sample', sample: this.#sampler.take(wallMs, nowMs) });
    } else if (message?.sample.member === from) {
      // The page knows only how this member's clock differs from its own.
      this.#heard = { sample: { ...message.sample, atMs: wallMs }, atMs: nowMs };
    }
  }

  #send(to: MemberId, message: SampleMessage): void {
    this.#transport.sendSideMessage(to, Buffer.from(JSON.stringify(message)));
  }
}

/** Returns undefined for a malformed message, and for any other type. */
function decode(body: Uint8Array): SampleMessage | undefined {
  try {
    const message: SampleMessage = JSON.parse(new TextDecoder().decode(body));
    if (message.type !== 'sample') return message.type === 'get-sample' ? message : undefined;
    const { health, learners, peers, terms, voters } = message.sample;
    const hasLists = [health.reasons, learners, voters].every(Array.isArray);
    return hasLists && peers.every(isPlainObject) && terms.every(isPlainObject)
      ? message
      : undefined;
  } catch {
    return undefined;
  }
}
