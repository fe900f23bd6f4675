// Warns of a replicated namespace that was probably meant as a pattern. If both sites name it, they
// agree on an empty namespace, and report that they are current while no key is replicated.
import type { Logger } from '../../contracts/index.ts';
import { guardLogger, HostMistakes } from '../../host/index.ts';
import type { SyncMetadata } from '../protocol/index.ts';

const LIKE_A_PATTERN = /[*?%]|^all$/i;

/** Such a name is valid, so a namespace that has keys gets no warning. */
export function warnOfPatterns(
  { log, namespaces }: SyncMetadata,
  logger: Logger | undefined,
): void {
  const mistakes = new HostMistakes(guardLogger(logger));
  for (const namespace of namespaces.filter((each) => LIKE_A_PATTERN.test(each))) {
    const [first] = log.behind(namespace, '');
    if (first !== undefined) continue;
    const message =
      `the replicated namespace ${JSON.stringify(namespace)} has no keys. It is a name, not a ` +
      'pattern: list each namespace that is to be replicated';
    mistakes.warn(namespace, message);
  }
}
