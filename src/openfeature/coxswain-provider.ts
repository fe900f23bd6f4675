// Connects a `LiveKeys` to the OpenFeature SDK: its values, its changes and its outages.
import {
  ErrorCode,
  type EvaluationContext,
  type FlagValueType,
  type JsonValue,
  NOOP_PROVIDER,
  OpenFeature,
  OpenFeatureEventEmitter,
  type Provider,
  ProviderEvents,
  type ProviderMetadata,
  ProviderStatus,
  type ResolutionDetails,
  StandardResolutionReasons,
} from '@openfeature/server-sdk';
import { type LiveKeys, onLiveState } from '../cluster/index.ts';
import { checkArgument, withMethods } from '../lib/check-arguments.ts';
import { loadChecksum } from '../lib/checksum.ts';
import { evaluateFlag, type FlagFailure } from './evaluate-flag.ts';

/** One of these follows the SDK's wait for a provider. */
const SETTLED = [ProviderEvents.Ready, ProviderEvents.Error] as const;

type SettledListener = (details?: { readonly domain?: string }) => void;

/** All providers share one handler, because Node.js warns of a leak at the SDK's eleventh. */
const settledListeners = new Set<SettledListener>();
const notifySettled: SettledListener = (details) => {
  for (const listener of settledListeners) listener(details);
};

/**
 * An OpenFeature provider for the keys of a namespace. It evaluates flags in memory, and keeps
 * their last values while the cluster is down. A value such as
 * `{ value: false, rollout: { value: true, percent: 10, only: ['ann'] } }` is a gradual release.
 */
export class CoxswainProvider implements Provider {
  readonly metadata: ProviderMetadata = { name: 'coxswain' };
  readonly runsOn = 'server';
  readonly events: OpenFeatureEventEmitter = new OpenFeatureEventEmitter();
  readonly #live: LiveKeys<unknown>;
  #unsubscribe: (() => void) | undefined;

  /** Takes the result of `await cluster.live(namespace)`. Throws ERR_INVALID_OPTION. */
  constructor(live: LiveKeys<unknown>) {
    checkArgument('CoxswainProvider: live', live, {
      accepted: 'the result of await cluster.live(namespace)',
      accepts: withMethods('get', 'on', 'off').accepts,
    });
    this.#live = live;
  }

  /** The SDK calls it when the provider is set. */
  async initialize(_context?: EvaluationContext, domain?: string): Promise<void> {
    this.#unsubscribe?.();
    const live = this.#live;
    let isStale = false;
    const reportState = () => {
      const { error } = live.state;
      if (isStale === (error !== undefined) || isInitializing(domain)) return;
      isStale = !isStale;
      if (error === undefined) this.events.emit(ProviderEvents.Ready);
      else this.events.emit(ProviderEvents.Stale, { message: error.message });
    };
    const reportChange = (keys: readonly string[]) => {
      this.events.emit(ProviderEvents.ConfigurationChanged, { flagsChanged: [...keys] });
    };
    live.on('change', reportChange);
    const stopStates = onLiveState(live, reportState);
    let isOpen = true;
    const onSettled: SettledListener = (details) => {
      setImmediate(() => {
        if (!isOpen) return;
        // For a further domain, the SDK sets READY without a call of `initialize`.
        const { provider, status } = bindingOf(details?.domain);
        if (provider === this && status === ProviderStatus.READY && live.state.error)
          isStale = false;
        reportState();
      });
    };
    onSettled();
    const stopSettled = listenForSettled(onSettled);
    this.#unsubscribe = () => {
      stopSettled();
      isOpen = false;
      stopStates();
      live.off('change', reportChange);
    };
  }

  /** The SDK calls it when it drops the provider. It ends the events, and leaves `live` open. */
  async onClose(): Promise<void> {
    this.#unsubscribe?.();
    this.#unsubscribe = undefined;
  }

  resolveBooleanEvaluation(
    flagKey: string,
    defaultValue: boolean,
    context: EvaluationContext = {},
  ): Promise<ResolutionDetails<boolean>> {
    return this.#resolve(flagKey, 'boolean', defaultValue, context);
  }

  resolveStringEvaluation(
    flagKey: string,
    defaultValue: string,
    context: EvaluationContext = {},
  ): Promise<ResolutionDetails<string>> {
    return this.#resolve(flagKey, 'string', defaultValue, context);
  }

  resolveNumberEvaluation(
    flagKey: string,
    defaultValue: number,
    context: EvaluationContext = {},
  ): Promise<ResolutionDetails<number>> {
    return this.#resolve(flagKey, 'number', defaultValue, context);
  }

  resolveObjectEvaluation<T extends JsonValue>(
    flagKey: string,
    defaultValue: T,
    context: EvaluationContext = {},
  ): Promise<ResolutionDetails<T>> {
    return this.#resolve(flagKey, 'object', defaultValue, context);
  }

  async #resolve<T>(
    key: string,
    type: FlagValueType,
    defaultValue: T,
    context: EvaluationContext,
  ): Promise<ResolutionDetails<T>> {
    const hash = await loadChecksum();
    const stored = this.#live.get(key);
    const { error, ignored = {} } = this.#live.state;
    const rejection = Object.hasOwn(ignored, key) ? ignored[key] : undefined;
    const request = { key, type, subject: `${context.targetingKey ?? ''}`, hash };
    const outcome = stored === undefined ? absence(key, rejection) : evaluateFlag(stored, request);
    if ('errorCode' in outcome) {
      return { ...outcome, value: defaultValue, reason: StandardResolutionReasons.ERROR };
    }
    // All readers of `live` share its objects.
    const value = (type === 'object' ? structuredClone(outcome.value) : outcome.value) as T;
    const isStale = error !== undefined || rejection !== undefined;
    return { ...outcome, value, ...(isStale && { reason: StandardResolutionReasons.STALE }) };
  }
}

/** Returns a function that removes the listener. */
function listenForSettled(listener: SettledListener): () => void {
  settledListeners.add(listener);
  for (const event of SETTLED) {
    // The application may have called `clearHandlers` since the last provider was set.
    OpenFeature.removeHandler(event, notifySettled);
    OpenFeature.addHandler(event, notifySettled);
  }
  return () => {
    settledListeners.delete(listener);
    if (settledListeners.size > 0) return;
    for (const event of SETTLED) OpenFeature.removeHandler(event, notifySettled);
  };
}

/**
 * The SDK sets READY when a provider has started, which overwrites an earlier STALE. Inside a
 * `MultiProvider`, that happens only when the slowest provider has started.
 */
function isInitializing(domain: string | undefined): boolean {
  const { provider, status } = bindingOf(domain);
  return provider !== NOOP_PROVIDER && status === ProviderStatus.NOT_READY;
}

/** The SDK takes an empty domain for the default one. */
function bindingOf(domain: string = ''): { provider: Provider; status: ProviderStatus } {
  const { providerStatus } = OpenFeature.getClient(domain);
  return { provider: OpenFeature.getProvider(domain), status: providerStatus };
}

function absence(key: string, rejection: Error | undefined): FlagFailure {
  return rejection === undefined
    ? { errorCode: ErrorCode.FLAG_NOT_FOUND, errorMessage: `the flag '${key}' does not exist` }
    : { errorCode: ErrorCode.PARSE_ERROR, errorMessage: rejection.message };
}
