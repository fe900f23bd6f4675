// Describes a resolver with its options, so that two sites can tell whether they decide alike.
import type { ConflictResolver } from './resolver.ts';

/** The words that name a side. What is the source at one site is the target at the other. */
const OPPOSITES: Readonly<Record<string, string>> = {
  acceptSource: 'acceptTarget',
  acceptTarget: 'acceptSource',
  'prefer: source': 'prefer: target',
  'prefer: target': 'prefer: source',
};
const SIDES = new RegExp(`\\b(${Object.keys(OPPOSITES).join('|')})\\b`, 'g');

/** @internal */
export function signatureOf({
  name,
  signature,
}: Pick<ConflictResolver<unknown>, 'name' | 'signature'>): string {
  return typeof signature === 'string' ? signature : name;
}

/** The signature that a peer's resolver must have to make the same decisions. @internal */
export function oppositeSignature(signature: string): string {
  return signature.replace(SIDES, (side) => OPPOSITES[side] ?? side);
}
