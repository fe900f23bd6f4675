// One row of the machines bench. The two clusters take turns, so that both meet the same noise.
import { buffer } from 'node:stream/consumers';
import {
  createMemoryCluster,
  defineMachine,
  msgpackCodec,
  msgpackr,
  msgpackrCodec,
} from 'coxswain';
import type { MachineResult, MachineSpec } from './row-types.ts';

/** Half of the rows use bigints, for which `+` and `<` work alike. */
type Amount = number;

interface Payment {
  readonly to: string;
  readonly cents: Amount;
}

export const ACCOUNTS: readonly string[] = Array.from({ length: 100 }, (_, at) => `account-${at}`);
const TIMING = { electionTimeoutMs: [2000, 4000], heartbeatMs: 100 } as const;
const states = msgpackr<Map<string, Amount>>();

function pay(accounts: Map<string, Amount>, { cents, to }: Payment): Amount {
  const known = accounts.get(to);
  const next = known === undefined ? cents : known + cents;
  accounts.set(to, next);
  return next;
}

export const Bank = defineMachine({ state: () => new Map<string, Amount>(), commands: { pay } });

class HandWrittenBank {
  #accounts = new Map<string, Amount>();

  apply(command: Payment & { readonly type: 'pay' }): Amount {
    if (command.type !== 'pay') throw new Error(`unknown command ${command.type}`);
    return pay(this.#accounts, command);
  }

  snapshot(): Uint8Array {
    return states.encode(this.#accounts);
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#accounts = states.decode(await buffer(chunks));
  }
}

export async function measureMachine(spec: MachineSpec): Promise<MachineResult> {
  const isBig = spec.amounts === 'bigint';
  const cents = (isBig ? 5n : 5) as Amount;
  await using byHand = await createMemoryCluster({
    stateMachine: () => new HandWrittenBank(),
    codec: (isBig ? msgpackrCodec : msgpackCodec)<Payment & { type: 'pay' }, Amount>(),
    ...TIMING,
  });
  await using defined = await createMemoryCluster({ stateMachine: Bank.create, ...TIMING });
  const [node, bank] = [await byHand.leader(), Bank.on(await defined.leader())];
  const [byHandUs, definedUs]: [number[], number[]] = [[], []];
  for (let pair = 0; pair < spec.warmPairs + spec.pairs; pair++) {
    byHandUs.push(await cpuUsOf(spec, (to) => node.propose({ type: 'pay', to, cents })));
    definedUs.push(await cpuUsOf(spec, (to) => bank.pay({ to, cents })));
  }
  return { byHandUs: byHandUs.slice(spec.warmPairs), definedUs: definedUs.slice(spec.warmPairs) };
}

async function cpuUsOf({ calls, inFlight }: MachineSpec, call: (to: string) => Promise<unknown>) {
  let begun = 0;
  const client = async () => {
    while (begun < calls) await call(ACCOUNTS[begun++ % ACCOUNTS.length] as string);
  };
  const before = process.cpuUsage();
  await Promise.all(Array.from({ length: inFlight }, client));
  const { system, user } = process.cpuUsage(before);
  return (system + user) / calls;
}
