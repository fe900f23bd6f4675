// Finds the namespaces that only one of two sites replicates. Their keys do not travel, so neither
// the status, nor `waitFor`, nor a check may say that the sites have the same keys.
import type { SyncMetadata } from '../../stream/index.ts';
import type { Peer } from './peer.ts';

interface Site {
  readonly name: string;
  readonly books: SyncMetadata;
}

/** Those in the peer's option `unsharedNamespaces` are left out. */
export interface NamespaceGap {
  /** The namespaces that this site replicates, and the peer does not. */
  readonly namespacesOnlyHere: readonly string[];
  /** The namespaces that the peer replicates, and this site does not. */
  readonly namespacesOnlyThere: readonly string[];
}

/** Both lists are empty until the peer was heard. */
export function namespaceGap({ books }: Site, { standing, unshared }: Peer): NamespaceGap {
  const here = books.namespaces;
  const there = standing?.namespaces ?? here;
  const only = (some: readonly string[], others: readonly string[]) =>
    some.filter((namespace) => !others.includes(namespace) && !unshared.includes(namespace));
  return { namespacesOnlyHere: only(here, there), namespacesOnlyThere: only(there, here) };
}

/** Says what differs and what to do. Undefined if nothing does. */
export function describeGap(site: Site, peer: Peer): string | undefined {
  const { namespacesOnlyHere, namespacesOnlyThere } = namespaceGap(site, peer);
  const lacks = (name: string, namespaces: readonly string[]) => {
    const names = namespaces.map((namespace) => JSON.stringify(namespace)).join(', ');
    return namespaces.length === 0 ? [] : `${name} does not replicate the namespace ${names}`;
  };
  const gaps = [lacks(peer.site, namespacesOnlyHere), lacks(site.name, namespacesOnlyThere)].flat();
  if (gaps.length === 0) return undefined;
  return `${gaps.join(', and ')}: add a receiver, or list it in the peer's unsharedNamespaces`;
}

/** True if keys that the receiver of this direction should get cannot reach it. */
export function isCutOff(site: Site, peer: Peer, direction: 'push' | 'pull'): boolean {
  const { namespacesOnlyHere, namespacesOnlyThere } = namespaceGap(site, peer);
  if (direction === 'pull') {
    // A site expects no keys of namespaces that it lacks, unless the peer has no others.
    const count = namespacesOnlyThere.length;
    return count > 0 && count === peer.standing?.namespaces.length;
  }
  return namespacesOnlyHere.some((namespace) => {
    for (const { deleted } of site.books.log.behind(namespace, '')) if (!deleted) return true;
    return false;
  });
}
