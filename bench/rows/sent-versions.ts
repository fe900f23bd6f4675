// Counts the versions in the messages between sites. A receiver would miss those in batches that
// its engine drops. The messages are decoded afterwards, so that decoding is not measured.
import type { SyncCarrier } from 'coxswain/carriers';
import { loadChecksum } from '../../src/lib/checksum.ts';
import { MessageCodec } from '../../src/sync/codec/message-codec.ts';

export class SentVersions {
  readonly #messages: Uint8Array[] = [];

  get messages(): number {
    return this.#messages.length;
  }

  /** Returns a carrier that keeps each question and its answer. */
  watch(carrier: SyncCarrier): SyncCarrier {
    return {
      supports: carrier.supports,
      open: (site, answer) => carrier.open(site, answer),
      ask: async (site, address, question, options) => {
        this.#messages.push(question);
        const reply = await carrier.ask(site, address, question, options);
        this.#messages.push(reply);
        return reply;
      },
      close: () => carrier.close(),
    };
  }

  /** The number of versions that were sent of keys with this prefix. */
  async count(prefix: string): Promise<number> {
    const codec = new MessageCodec(await loadChecksum());
    return this.#messages.reduce((sum, message) => {
      // A question carries its batch in the same field as an answer.
      const versions = codec.decodeResponse(message).batch?.versions ?? [];
      return sum + versions.filter(({ key }) => key.startsWith(prefix)).length;
    }, 0);
  }
}
