// Finds the namespaces that only one of two sites replicates. Their keys are not transferred, so
// the status, `waitFor` and consistency checks must not report the sites as equal.
import type { SyncMetadata } from '../protocol/index.ts';
import type { PeerSession } from './peer-session.ts';

interface NamedSite {
  readonly name: string;
  readonly metadata: SyncMetadata;
}

/** The namespaces that only one of two sites replicates, except for `unsharedNamespaces`. */
export interface NamespaceGap {
  /** The namespaces that this site replicates, and the peer does not. */
  readonly namespacesOnlyHere: readonly string[];
  /** The namespaces that the peer replicates, and this site does not. */
  readonly namespacesOnlyThere: readonly string[];
}

/** Both lists are empty until the peer has sent a header. */
export function namespaceGap(
  { metadata }: NamedSite,
  { header, unshared }: PeerSession,
): NamespaceGap {
  const here = metadata.namespaces;
  // A device is expected to have only some of its hub's namespaces.
  const there = header === undefined || header.access ? here : header.namespaces;
  if (there === here) return { namespacesOnlyHere: [], namespacesOnlyThere: [] };
  const only = (some: readonly string[], others: readonly string[]) =>
    some.filter((namespace) => !others.includes(namespace) && !unshared.includes(namespace));
  return { namespacesOnlyHere: only(here, there), namespacesOnlyThere: only(there, here) };
}

/** Describes the gap and how to close it. Undefined if there is none. */
export function describeGap(site: NamedSite, peer: PeerSession): string | undefined {
  const { namespacesOnlyHere, namespacesOnlyThere } = namespaceGap(site, peer);
  const lacks = (name: string, namespaces: readonly string[]) => {
    const names = namespaces.map((namespace) => JSON.stringify(namespace)).join(', ');
    return namespaces.length === 0 ? [] : `${name} does not replicate the namespace ${names}`;
  };
  const gaps = [lacks(peer.site, namespacesOnlyHere), lacks(site.name, namespacesOnlyThere)].flat();
  if (gaps.length === 0) return undefined;
  if (peer.header?.readOnly !== undefined) {
    const remedy = `grant it at ${peer.site}, or stop replicating it`;
    return `${gaps.join()} with this device, so changes there stay here: ${remedy}`;
  }
  return `${gaps.join(', and ')}: add a receiver, or list it in the peer's unsharedNamespaces`;
}

/** True if the gap withholds keys that the receiver in this direction should get. */
export function isCutOff(site: NamedSite, peer: PeerSession, direction: 'push' | 'pull'): boolean {
  const { namespacesOnlyHere, namespacesOnlyThere } = namespaceGap(site, peer);
  if (direction === 'pull') {
    // A site expects no keys of namespaces that it lacks, unless the peer has no others.
    const count = namespacesOnlyThere.length;
    return count > 0 && count === peer.header?.namespaces.length;
  }
  return namespacesOnlyHere.some((namespace) => {
    for (const { deleted } of site.metadata.log.behind(namespace, '')) if (!deleted) return true;
    return false;
  });
}
