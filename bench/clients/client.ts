// One client in a process of its own, which takes loads on keys: client.ts URL …
import { connect } from 'coxswain/client';
import { KvClient } from 'coxswain/kv';
import { KeyCaller } from '../keys/key-caller.ts';
import { type KeysLoad, NAMESPACE } from '../keys/workload.ts';
import { serveMeasurements } from '../processes/serve-loads.ts';

const proposer = await connect({ urls: process.argv.slice(2) });
const keys = new KvClient<object>({ proposer, machine: proposer.feed, namespace: NAMESPACE });
const caller = new KeyCaller(proposer, keys);
await serveMeasurements(Promise.resolve({}), (load: KeysLoad) => caller.measure(load));
