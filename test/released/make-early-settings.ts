// Writes a snapshot of version 15, in which a user's settings precede the cluster's first ones.
import { writeFileSync } from 'node:fs';
import { TestMachine } from '../support/kv/machine.ts';

const keys = await TestMachine.create();
keys.machineVersion = 15;
keys.apply({ type: 'configure', settings: { keepVersions: 7 } });
const bytes = Buffer.concat([...keys.machine.snapshot()]);
writeFileSync(new URL('early-settings-0.6.snapshot', import.meta.url), bytes);
