/**
 * {@link CoxswainProvider} serves the keys of a namespace as flags to OpenFeature. It needs the
 * package `@openfeature/server-sdk`.
 *
 * **Rank:** main.
 *
 * ```ts
 * import { OpenFeature } from '@openfeature/server-sdk';
 * import { openCluster } from 'coxswain/cluster';
 * import { CoxswainProvider } from 'coxswain/openfeature';
 *
 * const cluster = await openCluster({ data: ':memory:' });
 * await cluster.keys('flags').set('beta', true);
 * await OpenFeature.setProviderAndWait(new CoxswainProvider(await cluster.live('flags')));
 * console.log(await OpenFeature.getClient().getBooleanValue('beta', false)); // true
 * await OpenFeature.close();
 * await cluster.close();
 * ```
 *
 * @module coxswain/openfeature
 */

export type { FlagRollout } from '../lib/flag-form.ts';
export { CoxswainProvider } from './coxswain-provider.ts';
export { flagSchema, type StoredFlag } from './flag-schema.ts';
