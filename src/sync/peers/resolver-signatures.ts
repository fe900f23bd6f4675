// Compares the resolvers of two sites. Whichever site meets a conflict decides it, so with unequal
// resolvers the result depends on timing. Replication goes on all the same, because an upgrade
// changes resolvers one site at a time.
import { oppositeSignature } from '../../conflicts/internal.ts';
import { encodeWtf8 } from '../../lib/encodings.ts';
import { fingerprint } from '../../lib/fingerprint.ts';
import type { SiteHeader } from '../protocol/index.ts';
import { DEFAULT_RESOLVER, type VersionPlanner } from '../receiver/version-planner.ts';

/** A namespace in which two sites resolve conflicts differently. */
export interface ResolverMismatch {
  readonly namespace: string;
  /** The resolver at this site, with its options. */
  readonly here: string;
  /** The resolver at the peer. */
  readonly there: string;
}

/** In characters. Every message carries the signatures. */
const MAX_LENGTH = 200;
/** The signature of a planner that has none. */
const UNKNOWN = '';

export class ResolverSignatures {
  /** The resolver of each namespace, and the one that would match it at a peer. */
  readonly #own = new Map<string, { readonly here: string; readonly wanted: string }>();

  constructor(planners: readonly VersionPlanner[]) {
    for (const planner of planners) this.add(planner);
  }

  add({ namespace, resolverSignature: text = UNKNOWN }: VersionPlanner): void {
    this.#own.set(namespace, { here: shortened(text), wanted: shortened(oppositeSignature(text)) });
  }

  /** See `SiteHeader.resolvers`. */
  forHeader(namespaces: readonly string[]): NonNullable<SiteHeader['resolvers']> {
    const all = namespaces.map((each) => [each, this.#own.get(each)?.here ?? UNKNOWN] as const);
    return all.filter(([, here]) => here !== DEFAULT_RESOLVER);
  }

  /** Empty for a header from an earlier release, which names no resolvers. */
  mismatchesWith({ namespaces, resolvers }: SiteHeader): readonly ResolverMismatch[] {
    if (resolvers === undefined) return [];
    const theirs = new Map(resolvers);
    return namespaces.flatMap((namespace) => {
      const { here = UNKNOWN, wanted } = this.#own.get(namespace) ?? {};
      const there = theirs.get(namespace) ?? DEFAULT_RESOLVER;
      return [here, there].includes(UNKNOWN) || there === wanted
        ? []
        : [{ namespace, here, there }];
    });
  }
}

function shortened(signature: string): string {
  const hash = signature.length > MAX_LENGTH ? `…${fingerprint(encodeWtf8(signature))}` : '';
  // A message cannot hold half of a surrogate pair.
  return Buffer.from(signature.slice(0, MAX_LENGTH) + hash).toString();
}
