// A SeaweedFS server on 127.0.0.1. The SDK's variables lead to that server, and to nothing else.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { S3 } from '@aws-sdk/client-s3';
import { vi } from 'vitest';
import { findAddresses } from '../../../bench/processes/addresses.ts';

export const hasS3Server = spawnSync('weed', ['version']).error === undefined;
if (!hasS3Server) console.warn('Tests with S3 are skipped: weed (SeaweedFS) is not on the PATH.');

export const BUCKET = 'backups';
const IDENTITY = { AWS_ACCESS_KEY_ID: 'tester', AWS_SECRET_ACCESS_KEY: 'secret-of-the-tests' };
const PORTS = ['s3', 'master', 'volume', 'filer'].flatMap((part) => [
  `-${part}.port`,
  `-${part}.port.grpc`,
]);

export async function startS3Server() {
  const root = mkdtempSync(join(tmpdir(), 'coxswain-s3-'));
  const ports = (await findAddresses(PORTS.length)).map((address) => address.split(':')[1]);
  const flags = [
    '-s3',
    '-ip=127.0.0.1',
    `-dir=${root}`,
    '-master.telemetry=false',
    '-master.peers=none',
    '-s3.port.iceberg=0',
    '-volume.max=100',
    '-master.volumeSizeLimitMB=64',
    ...['s3', 'filer'].map((part) => `-${part}.localSocket=${join(root, `${part}.sock`)}`),
    ...PORTS.map((flag, at) => `${flag}=${ports[at]}`),
  ];
  const server = spawn('weed', ['-logtostderr', 'server', ...flags], {
    cwd: root,
    env: { PATH: process.env.PATH, ...IDENTITY },
    stdio: 'ignore',
  });
  const exited = once(server, 'exit');
  const endpoint = `http://127.0.0.1:${ports[0]}`;
  const useVariables = () => {
    for (const name in process.env) if (name.startsWith('AWS_')) vi.stubEnv(name, undefined);
    const variables = {
      ...IDENTITY,
      AWS_ENDPOINT_URL: endpoint,
      AWS_EC2_METADATA_DISABLED: 'true',
      AWS_CONFIG_FILE: join(root, 'none'),
      AWS_SHARED_CREDENTIALS_FILE: join(root, 'none'),
    };
    for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  };
  useVariables();
  const client = new S3({ endpoint, region: 'us-east-1', forcePathStyle: true });
  const stop = async () => {
    client.destroy();
    server.kill('SIGKILL');
    await exited;
    vi.unstubAllEnvs();
    rmSync(root, { recursive: true, force: true });
  };
  try {
    const patiently = { timeout: 60_000, interval: 200 };
    await vi.waitFor(() => client.createBucket({ Bucket: BUCKET }), patiently);
    await vi.waitFor(() => client.putObject({ Bucket: BUCKET, Key: 'up', Body: 'up' }), patiently);
  } catch (error) {
    await stop();
    throw error;
  }
  return { client, stop, useVariables };
}
