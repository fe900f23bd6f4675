// Service discovery: each instance of a service registers itself, and each client keeps a view of
// the instances.
import type { Clock, Logger, WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { backgroundClock, guardLogger, systemClock } from '../../host/index.ts';
import { KvClient, type KvClientOptions, type KvProposer } from '../../kv/index.ts';
import {
  CLOCK,
  checkArgument,
  checkOptions,
  LOGGER,
  wholeNumber,
  withMethods,
} from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import {
  checkRegistration,
  checkService,
  NAMESPACE,
  type NodeRecord,
  type NodeRegistration,
} from './node-record.ts';
import { Registration, type RegistrationParts } from './registration.ts';
import { ServiceView, type ViewParts } from './service-view.ts';

/** The options of `ServiceRegistry`. */
export interface ServiceRegistryOptions {
  /** A node whose state machine is a `KvMachine`, or a `LevelVersionStore`. */
  readonly proposer: KvProposer;
  /**
   * The `KvMachine` of a member in this process. Views need it. Without it, a registration notices
   * only at its next change that a later process has replaced it.
   */
  readonly machine?: KvClientOptions<unknown>['machine'] | undefined;
  /**
   * How long a crashed node stays in the registry, in ms, from 100 to 86 400 000. Nodes renew their
   * leases three times per TTL. Default 15 000.
   */
  readonly ttlMs?: number | undefined;
  /** Default: the system clock. */
  readonly clock?: Clock | undefined;
  /** Is told when a view cannot follow the registry, and when it can again. Default: stderr. */
  readonly logger?: Logger | undefined;
}

const PROPOSER = withMethods('propose', 'read');
const OPTIONS = {
  proposer: PROPOSER,
  machine: withMethods('changeAfter', 'onChange'),
  ttlMs: wholeNumber(100, 86_400_000),
  clock: CLOCK,
  logger: LOGGER,
};

/**
 * Service discovery: a registry of the nodes of all services, stored in one cluster.
 *
 * ```ts
 * const registry = new ServiceRegistry({ proposer: node, machine });
 * await registry.register({ service: 'stock', id: 'stock-1', address: 'http://10.0.0.7:8080' });
 * const stock = registry.view('stock');
 * await stock.ready();
 * ```
 *
 * @category Building blocks
 */
export class ServiceRegistry implements AsyncDisposable {
  readonly #parts: RegistrationParts & ViewParts;
  readonly #closing = new AbortController();
  readonly #draining = new AbortController();
  readonly #views = new Map<string, ServiceView>();

  /** Throws ERR_INVALID_OPTION. */
  constructor(options: ServiceRegistryOptions) {
    checkOptions('ServiceRegistry', options, OPTIONS);
    const { clock, logger, machine, proposer, ttlMs = 15_000 } = options;
    checkArgument('ServiceRegistry: proposer', proposer, PROPOSER);
    const own = machine === undefined ? {} : { machine };
    this.#parts = {
      proposer,
      ttlMs,
      given: clock,
      canWatch: machine !== undefined,
      kv: new KvClient<NodeRecord>({ proposer, namespace: NAMESPACE, ...own }),
      background: clock ?? backgroundClock,
      clock: clock ?? systemClock,
      closing: this.#closing.signal,
      logger: guardLogger(logger),
      open: new Set(),
      draining: this.#draining.signal,
    };
  }

  /**
   * Registers this process as a node of a service. It replaces an earlier process that has
   * registered the same id.
   *
   * Rejects with ERR_TIMEOUT if the cluster does not respond within `timeoutMs`, by default 10,000;
   * with ERR_ABORTED; and with ERR_INVALID_OPTION.
   */
  async register(node: NodeRegistration, options: WaitOptions = {}): Promise<Registration> {
    checkRegistration(node);
    this.#checkOpen('register');
    return Registration.open(this.#parts, node, options);
  }

  /**
   * Returns a live view of the nodes of a service. Each call returns the same view, so repeated
   * calls are free. Throws ERR_INVALID_OPTION without the option `machine`.
   */
  view(service: string): ServiceView {
    checkService('view', service);
    this.#checkOpen('view');
    const known = this.#views.get(service);
    if (known !== undefined) return known;
    if (!this.#parts.canWatch) {
      const message = "view: give the 'machine' of a member in this process to the ServiceRegistry";
      throw invalidArgument(message);
    }
    const view = new ServiceView(service, this.#parts);
    this.#views.set(service, view);
    return view;
  }

  /**
   * Makes the nodes of this process `draining` for good. Undefined if there are none. It never
   * rejects.
   *
   * @internal
   */
  drainForClosing(): Promise<unknown> | undefined {
    const { open } = this.#parts;
    this.#draining.abort();
    return open.size === 0 ? undefined : Promise.allSettled([...open].map((each) => each.drain()));
  }

  /** Deregisters the nodes of this process, and ends its views. It never rejects. */
  async close(): Promise<void> {
    const message = 'the registry was closed';
    const closed = new CoxswainError('ERR_CLOSED', message, { outcome: 'not-applied' });
    if (!this.#closing.signal.aborted) this.#closing.abort(closed);
    await Promise.all([...this.#parts.open].map((each) => each.deregister()));
  }

  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #checkOpen(call: string): void {
    if (!this.#closing.signal.aborted) return;
    const message = `${call}: the registry was closed`;
    throw new CoxswainError('ERR_CLOSED', message, { outcome: 'not-applied' });
  }
}
