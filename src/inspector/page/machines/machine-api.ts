// The requests of the machines tab. All go to `/v1/` with a bearer token. Values stay texts of
// typed JSON, so that a patch names the old one exactly as it was read.
import { ApiError, type ApiRequest, segment, sendRequest } from '../edit/send-request.ts';

export interface MachineInfo {
  readonly name: string;
  readonly kind: 'defined' | 'hand-written';
  readonly queries: readonly string[];
}

export interface SeenValue {
  readonly path?: string;
  readonly type: string;
  readonly size?: number;
  /** Typed JSON. Without it, `partial` says why. */
  readonly value?: string;
  readonly partial?: string;
  readonly start?: string;
  /** Identifies the item if the path has a position. */
  readonly guard?: string;
}

export interface SeenEntry extends SeenValue {
  readonly key: string;
}

export interface DataPage<E> {
  /** The version of the machine. */
  readonly version: number;
  readonly entries?: readonly E[];
  readonly next?: string | undefined;
}

export interface SeenPage extends SeenValue, DataPage<SeenEntry> {
  readonly sorted?: boolean;
  readonly indexes?: readonly { readonly name: string }[];
  readonly piece?: string;
}

export interface SeenTimer extends SeenValue {
  readonly id: number;
  readonly name: string;
  readonly dueMs: number;
}

export interface SeenMessage extends Omit<SeenTimer, 'id'> {
  readonly id: string;
  readonly key?: string;
  readonly state: 'pending' | 'running' | 'dead';
  readonly attempts: number;
  readonly threwIn?: 'done' | 'failed';
  readonly timer?: number;
  readonly isCancelled?: boolean;
  readonly error?: { readonly name: string; readonly message: string };
}

export interface SeenPatch {
  readonly id: number;
  readonly atMs: number;
  readonly by: string;
  readonly reason: string;
  readonly path: string;
  readonly old?: string;
  readonly value?: string;
  readonly undoes?: number;
}

export interface PatchBody {
  readonly reason: string;
  readonly version: number;
  /** The id of the latest patch. Of two copies of one request, only the first is applied. */
  readonly after: number;
  readonly undo?: number;
  readonly path?: string;
  readonly old?: string | undefined;
  readonly value?: string | undefined;
  readonly changeType?: boolean;
  readonly guard?: string | undefined;
  readonly unshare?: true | undefined;
}

export interface ApiAccess {
  /** Ends with `/v1/`. */
  readonly url: string;
  readonly token: () => string;
  /** Is called when the token is refused, or lacks a right. */
  readonly onDenied: () => void;
}

export type DataQuery = NonNullable<ApiRequest['query']>;

const TYPED_FIELDS = ['value', 'old', 'result'];

export class MachineApi {
  readonly name: string;
  readonly #access: ApiAccess;

  constructor(access: ApiAccess, name: string) {
    this.#access = access;
    this.name = name;
  }

  state(query: DataQuery): Promise<SeenPage> {
    return this.#data('state', { query, subject: `${query['path'] ?? ''}` });
  }

  timers(query: DataQuery): Promise<DataPage<SeenTimer>> {
    return this.#data('timers', { query });
  }

  messages(query: DataQuery): Promise<DataPage<SeenMessage>> {
    return this.#data('messages', { query });
  }

  patches(query: DataQuery): Promise<DataPage<SeenPatch>> {
    return this.#data('patches', { query });
  }

  changeMessage(action: 'retry' | 'cancel', id: string): Promise<unknown> {
    return this.#data('messages', posting(JSON.stringify({ [action]: id })));
  }

  /** `old` and `value` must be valid JSON. They are not parsed, which would round a long number. */
  patch({ old, value, ...fields }: PatchBody, subject?: string): Promise<{ id: number }> {
    const before = old === undefined ? '"new":true' : `"old":${old}`;
    const after = value === undefined ? '"delete":true' : `"value":${value}`;
    const change = fields.undo === undefined ? `,${before},${after}` : '';
    const request = posting(`${JSON.stringify(fields).slice(0, -1)}${change}}`);
    return this.#data('patches', { ...request, subject });
  }

  /** A member refuses `consistency` for a command, which a release may have made of this name. */
  async query(name: string, input: string): Promise<{ result?: string }> {
    const request = { ...posting(input), query: { typed: '', consistency: 'linearizable' } };
    return send(this.#access, `machines/${segment(this.name)}/${segment(name)}`, request);
  }

  async #data<T>(part: string, request: ApiRequest): Promise<T> {
    return send(this.#access, `machine-data/${segment(this.name)}/${part}`, request);
  }
}

export async function listMachines(access: ApiAccess): Promise<readonly MachineInfo[]> {
  return (await send<{ machines: MachineInfo[] }>(access, 'machines', {})).machines;
}

async function send<T>(access: ApiAccess, path: string, request: ApiRequest): Promise<T> {
  try {
    return (await sendRequest(access.url + path, access.token(), request)).json(TYPED_FIELDS);
  } catch (error) {
    if (error instanceof ApiError && error.isDenied) access.onDenied();
    throw error;
  }
}

function posting(body: string): ApiRequest {
  return { method: 'POST', body, headers: { 'content-type': 'application/json' } };
}
