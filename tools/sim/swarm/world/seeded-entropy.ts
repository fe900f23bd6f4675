// Stores, segments and lock owners get their IDs from node:crypto. Those IDs decide the order of
// backups and the bytes that damage hits, so a seed replays only if it decides them too.
import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { Random } from '../../../../src/testkit/simulator/plan/random.ts';

/** Replaces the random functions of the whole process during `work`. */
export async function withSeededEntropy<T>(seed: number, work: () => Promise<T>): Promise<T> {
  const random = new Random(seed, 'entropy');
  const bytes = (length: number) =>
    Buffer.from(Array.from({ length }, () => random.integer(0, 255)));
  const uuid = () => [4, 2, 2, 2, 6].map((length) => bytes(length).toString('hex')).join('-');
  const { randomBytes, randomUUID } = crypto;
  const unit = Math.random;
  install({ randomBytes: bytes, randomUUID: uuid }, () => random.unit());
  try {
    return await work();
  } finally {
    install({ randomBytes, randomUUID }, unit);
  }
}

function install(ofCrypto: object, unit: () => number): void {
  Object.assign(crypto, ofCrypto);
  syncBuiltinESMExports();
  Math.random = unit;
}
