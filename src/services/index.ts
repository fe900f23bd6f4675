/**
 * Locks, a registry of services, balancing and resilience, on top of any `KvProposer`.
 *
 * @module
 */

export { isSafeToRepeat } from './balancing/call-errors.ts';
export type { CallOutcome, Pick } from './balancing/calls.ts';
export { LoadBalancer, type SelectOptions } from './balancing/load-balancer.ts';
export type {
  EjectionOptions,
  LoadBalancerOptions,
  NodeSource,
} from './balancing/options.ts';
export type { CallOptions, NodeCall } from './balancing/run-call.ts';
export type { Strategy } from './balancing/strategies/choosers.ts';
export type { ProbeResult } from './health/decide-status.ts';
export {
  type DegradedLimits,
  HealthChecker,
  type HealthCheckerOptions,
  type HealthEvents,
  type NodeList,
} from './health/health-checker.ts';
export { PhiAccrualDetector, type PhiAccrualOptions } from './health/phi-accrual-detector.ts';
export type { Degraded, Probe } from './health/probe.ts';
export type { HeldLock, HeldLocks } from './locks/held-lock.ts';
export { KeptLease, type KeptLeaseOptions } from './locks/kept-lease.ts';
export type {
  AcquireOptions,
  EvictOptions,
  GrantFeed,
  LeadOptions,
  LocksOptions,
  OnceOptions,
} from './locks/lock-options.ts';
export { type LockHolder, Locks } from './locks/locks.ts';
export type { Load } from './pooling/loads.ts';
export {
  type CacheStats,
  type KeyChanges,
  ManagedCache,
  type ManagedCacheOptions,
} from './pooling/managed-cache.ts';
export { ResourcePool, type ResourcePoolOptions } from './pooling/resource-pool.ts';
export {
  type AnnouncedNode,
  announceMember,
  type MemberDetails,
} from './recovery/announce-member.ts';
export {
  FailureRecovery,
  type RecoveryEvents,
  type RecoveryStepName,
} from './recovery/failure-recovery.ts';
export {
  type CleanupEvents,
  MemberCleanup,
  type MemberCleanupOptions,
} from './recovery/member-cleanup.ts';
export type {
  FailureRecoveryOptions,
  RecoveryLocks,
  RecoveryStep,
} from './recovery/recovery-options.ts';
export { type MembersNode, type RejoinOptions, rejoinMember } from './recovery/rejoin-member.ts';
export type { ViewChange } from './registry/members.ts';
export type { Judge, NodeInfo, NodeStatus, StatusChange } from './registry/node-info.ts';
export type { NodeChanges, NodeRegistration } from './registry/node-record.ts';
export type { Registration, RegistrationEvents } from './registry/registration.ts';
export { ServiceRegistry, type ServiceRegistryOptions } from './registry/service-registry.ts';
export type { ServiceView } from './registry/service-view.ts';
export {
  type CircuitBreaker,
  type CircuitBreakerOptions,
  type CircuitEvents,
  type CircuitState,
  circuitBreaker,
} from './resilience/circuit-breaker.ts';
export {
  type ConcurrencyLimit,
  type ConcurrencyLimitOptions,
  concurrencyLimit,
} from './resilience/concurrency-limit.ts';
export { fallback } from './resilience/fallback.ts';
export { type Policy, type PolicyContext, type PolicyWork, wrap } from './resilience/policy.ts';
export { type RateLimit, type RateLimitOptions, rateLimit } from './resilience/rate-limit.ts';
export { type RetryOptions, retry } from './resilience/retry.ts';
export { RetryBudget, type RetryBudgetOptions } from './resilience/retry-budget.ts';
