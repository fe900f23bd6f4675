// A feed that ends when the cluster begins to close, which is before its member does. A watch that
// feeds a response would otherwise keep the host's server from draining.
import { whenAborted } from '../../host/index.ts';
import { OpeningRevision } from '../../kv/internal.ts';
import type { Backend, ChangeFeed } from '../backend.ts';

/** `faultOf` returns the fault that has caused the closing, if one has. */
export function closingFeed(
  backend: Backend,
  closing: AbortSignal,
  faultOf: () => Error | undefined,
): ChangeFeed & { readonly opening: OpeningRevision } {
  const { feed } = backend;
  return {
    opening: new OpeningRevision(backend, closing),
    get revision() {
      return feed.revision;
    },
    get isEnded() {
      return closing.aborted;
    },
    changeAfter: (revision, watched) => feed.changeAfter(revision, watched),
    confirm: feed.confirm?.bind(feed),
    onChange: (watched, wake) => {
      const cancel = feed.onChange(watched, wake);
      const leave = whenAborted(closing, () => wake(0, { fault: faultOf() }));
      return () => {
        cancel();
        leave();
      };
    },
    onGrant: (lease, wake) => feed.onGrant(lease, wake),
  };
}
