import { type Cluster, type LiveKeys, type LiveOptions, onLiveState } from 'coxswain/cluster';
import * as v from 'valibot';
import { expectTypeOf } from 'vitest';
import { z } from 'zod';

declare const cluster: Cluster;

const schemas = {
  pool: z.number().default(10),
  beta: z.boolean(),
  note: z.string().optional(),
  port: z.coerce.number(),
  hosts: z.string().transform((text) => text.split(',')),
  unit: v.optional(v.string(), 'MB'),
};
const live = await cluster.live('shop', { schemas, defaults: { hosts: 'a,b' } });
expectTypeOf(live.get('pool')).toEqualTypeOf<number>();
expectTypeOf(live.get('unit')).toEqualTypeOf<string>();
expectTypeOf(live.get('beta')).toEqualTypeOf<boolean>();
expectTypeOf(live.get('port')).toEqualTypeOf<number>();
expectTypeOf(live.toJSON().hosts).toEqualTypeOf<string[]>();
expectTypeOf(live.get('note')).toEqualTypeOf<string | undefined>();
onLiveState(live, () => undefined);
// @ts-expect-error The key is misspelt.
live.get('pol');
// @ts-expect-error The key is misspelt.
live.has('pol');
// @ts-expect-error The key of the default is misspelt.
await cluster.live('shop', { schemas, defaults: { pol: 1 } });
// @ts-expect-error The default has the wrong type.
await cluster.live('shop', { schemas, defaults: { pool: '1' } });

// Test doubles that were written before `schemas` still compile.
declare function generic<V>(namespace: string, options?: LiveOptions<V>): Promise<LiveKeys<V>>;
declare function flags(
  namespace: string,
  options?: LiveOptions<boolean>,
): Promise<LiveKeys<boolean>>;
declare function untyped(namespace: string): Promise<LiveKeys<unknown>>;
declare function partial(
  namespace: string,
  options?: { defaults?: Record<string, boolean> | undefined },
): Promise<LiveKeys<boolean>>;
export const doubles: readonly Cluster['live'][] = [generic, flags, untyped, partial];
