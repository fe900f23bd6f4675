// A ConflictResolver for shopping carts. A plain union would bring removed items back, so it
// compares both carts with their common ancestor.
import type { ConflictResolver } from 'coxswain/conflicts';

export type Cart = readonly string[];

export const cartResolver: ConflictResolver<Cart> = {
  name: 'cart',
  // It reads no clock and waits for nothing, so every site can run it and gets the same cart.
  deterministic: true,
  resolve({ base, source, target }) {
    if (source.checksum === target.checksum) return { type: 'target' };
    const [before = [], theirs = [], ours = []] = [base?.content, source.content, target.content];
    const isRemoved = (item: string) =>
      before.includes(item) && !(theirs.includes(item) && ours.includes(item));
    const items = [...new Set([...theirs, ...ours])].filter((item) => !isRemoved(item));
    return { type: 'merged', value: items.sort() };
  },
};
