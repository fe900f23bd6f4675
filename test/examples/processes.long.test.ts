// The eighth example: three processes on disk and TCP, whose leaders are killed.
import { expect, test } from 'vitest';
import { prepareExample } from '../support/run-example.ts';

const runExample = await prepareExample('08-three-processes');

const PATIENCE_MS = 240_000;

test(
  'three processes that lose their leader three times lose no write, and repeat none',
  async () => {
    const { stdout } = await runExample();
    expect(stdout.match(/leads, and is killed, with \d+ writes confirmed/g)).toHaveLength(3);
    expect(stdout).toMatch(/ok {2}all \d+ confirmed writes are stored/);
    expect(stdout).toContain('each was made once');
    expect(stdout).toContain('the members have ended by themselves');
  },
  PATIENCE_MS,
);
