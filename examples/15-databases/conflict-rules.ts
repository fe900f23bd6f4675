// Two sites change the same customer at once. Each rule makes something else of it.
import { setTimeout as sleep } from 'node:timers/promises';
import { type ConflictResolver, resolvers } from 'coxswain/conflicts';
import type { JsonValue } from 'coxswain/versions';
import type { Output } from '../01-memory-cluster/terminal/output.ts';
import { Site } from '../11-conflicts/site.ts';

const RULES: readonly (readonly [string, ConflictResolver<JsonValue>])[] = [
  ['the last write wins', resolvers.lastWriterWins()],
  ['the primary wins', resolvers.siteWins(['primary', 'secondary'])],
  ['fields are merged', resolvers.mergeNonNull()],
];
const ofPrimary = { name: 'Ada', phone: '555-0100', city: null };
const ofSecondary = { name: 'Ada L.', phone: null, city: 'London' };

async function resolve(resolver: ConflictResolver<JsonValue>): Promise<string> {
  await using primary = await Site.open('primary', resolver);
  await using secondary = await Site.open('secondary', resolver);
  await primary.versions.createVersion('customer', ofPrimary);
  // Each site has its own clock, so of two writes within a millisecond either may count as later.
  await sleep(50);
  await secondary.versions.createVersion('customer', ofSecondary);
  const sent = [await primary.send('customer'), await secondary.send('customer')] as const;
  await Promise.all([sent[0](secondary), sent[1](primary)]);
  const [one, other] = await Promise.all(
    [primary, secondary].map(({ versions }) => versions.getCurrent('customer')),
  );
  if (one?.checksum !== other?.checksum) throw new Error('the sites differ');
  return JSON.stringify(one?.content);
}

export async function resolveConflicts(out: Output): Promise<void> {
  out.say(`the primary writes   ${JSON.stringify(ofPrimary)}`);
  out.say(`the secondary writes ${JSON.stringify(ofSecondary)}`);
  const rows: string[][] = [];
  for (const [rule, resolver] of RULES) rows.push([rule, await resolve(resolver)]);
  out.table(['rule', 'both sites have'], rows);
}
