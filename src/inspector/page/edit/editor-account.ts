// The editor's token, and what `/v1/` says about its owner.
import { isGranted } from '../../../lib/grants.ts';
import type { Settings } from '../settings.ts';
import { KeysApi, type TokenOwner } from './keys-api.ts';
import type { ApiError } from './send-request.ts';

const RETRY_MS = 2000;

export class EditorAccount {
  readonly api: KeysApi;
  /** Undefined unless the token was accepted. */
  owner: TokenOwner | undefined;
  /** Why it was not. */
  problem = '';
  /** True until the first answer about this token. */
  isChecking = false;
  readonly #settings: Pick<Settings, 'editToken'>;
  readonly #onChange: () => void;
  #checks = 0;

  constructor(url: string, settings: Pick<Settings, 'editToken'>, onChange: () => void) {
    this.api = new KeysApi(
      url,
      () => settings.editToken,
      () => this.check(),
    );
    this.#settings = settings;
    this.#onChange = onChange;
  }

  /** Without a namespace: true if it may write in any. The member has the last word. */
  mayWriteIn(namespace = ''): boolean {
    const { grants, may = 'read', namespaces } = this.owner ?? {};
    if (grants !== undefined && namespace !== '') return isGranted(grants, 'write', namespace);
    return may !== 'read' && (namespace === '' || namespaces?.includes(namespace) !== false);
  }

  /** Asks again what the token may do, because a request was refused. */
  check(): void {
    void this.#check();
  }

  /** An empty token signs out. */
  async signIn(token: string): Promise<void> {
    this.#settings.editToken = token;
    this.owner = undefined;
    this.problem = '';
    this.isChecking = token !== '';
    await this.#check();
  }

  /** A refused token is not sent again. An unanswered request is, until another check begins. */
  async #check(): Promise<void> {
    const check = ++this.#checks;
    if (this.#settings.editToken === '') return;
    const answer = await this.api.owner().catch((error: ApiError) => error);
    if (check !== this.#checks) return;
    const before = this.#state;
    const isError = answer instanceof Error;
    this.isChecking = false;
    this.problem = isError ? answer.message : '';
    if (isError && !answer.isDenied) {
      setTimeout(() => void (check === this.#checks && this.#check()), RETRY_MS);
    } else this.owner = isError ? undefined : answer;
    // A change loads all views again, and a refused view would then cause the next check.
    if (this.#state !== before) this.#onChange();
  }

  get #state(): string {
    return JSON.stringify([this.owner, this.problem, this.isChecking]);
  }
}
