// What a person does with versions that could not be taken: look at them, try again, or decide that
// they shall not count.
import { CoxswainError } from '../../../errors.ts';
import { contentChecksum, type Received, type Write } from '../../../kv/index.ts';
import { checkArgument, checkOptions, TEXT } from '../../../lib/check-arguments.ts';
import { checkVersion, type Version, versionFromJson } from '../../../versions/index.ts';
import type { Reception } from '../../receiver/version-planner.ts';
import { type DeadLetter, METADATA_NAMESPACE } from '../../stream/index.ts';
import type { BatchApplier } from './batch-applier.ts';
import type { OwnSite } from './own-site.ts';
import { faultOf } from './sort-out.ts';

const MAX_ATTEMPTS = 10;

export interface DropOptions {
  /** Who has decided it. */
  readonly by: string;
  readonly reason: string;
}

export interface DeadLettersParts {
  readonly site: OwnSite;
  readonly taker: BatchApplier;
}

/** The versions from other sites that this site could not take: `engine.deadLetters`. */
export class DeadLetters {
  /** Throws ERR_CLOSED if the engine does not run. */
  readonly #running: (call: string) => DeadLettersParts;

  /** @internal */
  constructor(running: (call: string) => DeadLettersParts) {
    this.#running = running;
  }

  /** Those from one site, or all of them. */
  list(filter: { readonly site?: string } = {}): readonly DeadLetter[] {
    checkOptions('deadLetters.list', filter, { site: TEXT });
    const { site } = this.#running('deadLetters.list');
    const { letters } = site.books;
    const heads = letters.all().filter(({ from }) => (filter.site ?? from) === from);
    return heads.flatMap(({ id }) => letters.read(id) ?? []);
  }

  /**
   * Takes the version now, and says what became of it. Letters of the reason `clock` are taken by
   * themselves when their time has come. Rejects with ERR_VERSION_RECORD if the version still
   * cannot be taken, or with the error that has refused it; then the letter stays.
   */
  async retry(id: string): Promise<Reception> {
    const { site, taker } = this.#running('deadLetters.retry');
    const letter = letterIn(site, 'deadLetters.retry', id);
    const version = readVersion(letter);
    if (version !== undefined && !site.planners.has(version.namespace)) {
      const message = `deadLetters.retry: ${version.namespace} is not replicated now`;
      throw new CoxswainError('ERR_CONDITION', message, { outcome: 'not-applied' });
    }
    const fault =
      version === undefined ? letter : faultOf(site, version, site.clock.wallMs(), true);
    if (version === undefined || fault !== undefined) {
      const message = `deadLetters.retry: '${id}' still cannot be taken: ${fault?.message}`;
      throw new CoxswainError('ERR_VERSION_RECORD', message, { outcome: 'not-applied' });
    }
    const [reception] = await taker.takeLoose(letter.from, [version], [id]);
    return reception ?? { type: 'known' };
  }

  /**
   * Decides that the version shall not count. What this site has for the key is written again, and
   * takes its place at all other sites as well. Rejects with ERR_CONDITION if this site has never
   * had the key: write it first. Rejects with ERR_VERSION_RECORD if nobody can tell which write it
   * was. A newer version of the key replaces such a letter.
   */
  async drop(id: string, options: DropOptions): Promise<void> {
    checkOptions('deadLetters.drop', options, { by: TEXT, reason: TEXT });
    const { by, reason } = options;
    checkArgument('deadLetters.drop: by', by, TEXT);
    checkArgument('deadLetters.drop: reason', reason, TEXT);
    const { site } = this.#running('deadLetters.drop');
    for (let attempt = 1; ; attempt++) {
      const letter = letterIn(site, 'deadLetters.drop', id);
      await site.refresh();
      const writes = [instead(site, letter, { by, reason }), removal(id, { by, reason })];
      try {
        await site.propose({ type: 'write', by, writes });
        return;
      } catch (error) {
        // Somebody has written the key meanwhile.
        const isMoved = (error as Partial<CoxswainError>).code === 'ERR_CONDITION';
        if (!isMoved || attempt === MAX_ATTEMPTS) throw error;
      }
    }
  }
}

function removal(id: string, origin: DropOptions): Write {
  return { namespace: METADATA_NAMESPACE, key: id, delete: true, ...origin };
}

/**
 * Writes again what this site has. The new version knows the dropped one, so it wins everywhere.
 */
function instead(site: OwnSite, letter: DeadLetter, origin: DropOptions): Write {
  const { key = '', namespace = '', stamp } = (letter.version ?? {}) as Partial<Version>;
  const local = site.log.latest(namespace, key);
  if (local === undefined) {
    const message = `deadLetters.drop: ${namespace}/${key} never existed here, so nothing can stay`;
    throw new CoxswainError('ERR_CONDITION', message, { outcome: 'not-applied' });
  }
  const { content, contentType, revision } = local;
  const { labels: _labels, rolledBackTo: _to, settled: _settled, ...own } = local;
  // Everything else in it may be damaged, so only its stamp is used.
  const checksum = contentChecksum(undefined, own.checksumAlgorithm, site.checksum);
  const empty = { content: undefined, deleted: true, kind: 'delete', checksum };
  const dropped = checkVersion({ ...own, ...empty, stamp: { ...stamp, hlc: own.stamp.hlc } });
  const received: Received = { version: dropped, take: 'merged', seen: revision };
  const type = contentType === undefined ? {} : { contentType };
  return { namespace, key, ...origin, received, ...(content && { content, ...type }) };
}

function letterIn({ books }: OwnSite, call: string, id: string): DeadLetter {
  checkArgument(`${call}: id`, id, TEXT);
  const letter = books.letters.read(id);
  if (letter !== undefined) return letter;
  const message = `${call}: no dead letter has the id '${id}'; it may have been taken meanwhile`;
  throw new CoxswainError('ERR_INVALID_OPTION', message, { outcome: 'not-applied' });
}

/** Undefined if a field of it is malformed. */
function readVersion({ version }: DeadLetter): Version | undefined {
  try {
    return versionFromJson(version);
  } catch {
    return undefined;
  }
}
