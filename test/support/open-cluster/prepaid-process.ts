// A member with the prepaid wallet, configured by variables.
import { openCluster } from 'coxswain/cluster';
import { Prepaid } from './prepaid.ts';

await openCluster({ machines: { wallet: Prepaid } });
