// Opens a member of a coxswain cluster. Its state machine always gives the same answer, and stores
// nothing.
import { type MachineCodec, RaftNode } from 'coxswain';
import { TcpTransport } from 'coxswain/tcp';
import { type StorageName, storages } from './storages.ts';

export interface MemberSetting<C, R> {
  readonly folder: string;
  readonly address: string;
  /** Those of all members. */
  readonly addresses: readonly string[];
  readonly storage: StorageName;
  readonly codec: MachineCodec<C, R>;
  readonly answer: R;
}

const NO_STATE = new Uint8Array(8);

export async function openMember<C, R>(setting: MemberSetting<C, R>): Promise<RaftNode<C, R>> {
  const { address, addresses, answer, codec, folder, storage } = setting;
  return RaftNode.open<C, R>({
    cluster: 'bench',
    id: address,
    address,
    bootstrap: addresses.map((each) => ({ id: each, address: each })),
    stateMachine: { apply: () => answer, snapshot: () => NO_STATE, restore: () => undefined },
    codec,
    storage: await storages[storage].open(folder),
    transport: new TcpTransport({ insecure: true }),
  });
}
