// A member announces that its certificates are about to expire.
import { nodeReadings } from 'coxswain/monitor';
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { CertificateWatch } from '../../src/cluster/member/certificate-watch.ts';
import { ask, listen } from '../support/http/served.ts';
import { freeAddress, open, recordingLogger, tempFolder } from '../support/open-cluster/members.ts';
import { Authority } from '../support/tcp/authority.ts';

const DAY_MS = 86_400_000;
const [authority, former] = [new Authority(100), new Authority(2)];
const [soon, late] = [authority.issue(['a'], 15), authority.issue(['a'], 60)];

async function watching(tls) {
  const clock = new ManualClock(Date.now());
  const { lines, logger } = recordingLogger();
  const watch = new CertificateWatch({ tcp: { tls }, logger }, clock);
  void watch.run(new AbortController().signal);
  await clock.advance(1);
  const days = () =>
    Object.fromEntries(watch.remainingMs().map(([kind, ms]) => [kind, Math.round(ms / DAY_MS)]));
  return { clock, days, lines };
}

test('a member warns once a day from two weeks before the expiry, until the renewal', async () => {
  let current = soon;
  const { clock, days, lines } = await watching(async () => current);
  await clock.advance(0.9 * DAY_MS);
  expect(lines).toEqual([]);
  await clock.advance(1.2 * DAY_MS);
  expect(lines).toEqual(Array(2).fill(expect.stringContaining("member's certificate expires at")));
  current = late;
  await clock.advance(600_000);
  expect(days()).toEqual({ member: 58, authority: 98 });
});

test("only the authority that has issued a member's certificate counts", async () => {
  const ca = [former.certificate, authority.certificate];
  expect((await watching({ ...late, ca })).days()).toEqual({ member: 60, authority: 100 });
  const { lines } = await watching({ ...former.issue(['a'], 60), ca });
  expect(lines).toEqual([expect.stringContaining('authority expires at')]);
});

test('a certificate that cannot be read is logged, and keeps its last expiry', async () => {
  const tls = { ...late };
  const { clock, days, lines } = await watching(() => tls);
  tls.cert = '';
  await clock.advance(1_800_000);
  expect(lines).toEqual([expect.stringContaining('in tls could not be read')]);
  expect(days().member).toBe(60);
});

test('each certificate has a metric, and the first to expire has a reading', async () => {
  const places = { members: `a=${await freeAddress()}`, http: await freeAddress() };
  const https = { cert: soon.cert, key: soon.key };
  const member = await open({ data: tempFolder(), id: 'a', ...places, tls: late, https });
  await member.ready();
  const { text } = await ask((await listen(member.handler)).url, 'GET /metrics');
  const samples = text.matchAll(
    /^coxswain_certificate_remaining_seconds{.*certificate="(\w+)".*} (.+)$/gm,
  );
  const days = [...samples].map(([, kind, seconds]) => `${kind} ${Math.round(seconds / 86_400)}`);
  expect(days).toEqual(['https 15', 'member 60', 'authority 100']);
  const [, ms] = [...nodeReadings(member.node).read()].find(
    ([name]) => name === 'certificate_remaining_ms',
  );
  expect(Math.round(ms / DAY_MS)).toBe(15);
});

test('a member also watches the private authority of its certificate for HTTPS', async () => {
  const clock = new ManualClock(Date.now());
  const { lines, logger } = recordingLogger();
  const own = former.issue(['a'], 60);
  const settings = { tcp: {}, https: () => own, ca: [late.ca, own.ca].flat(), logger };
  const watch = new CertificateWatch(settings, clock);
  void watch.run(new AbortController().signal);
  await clock.advance(1);
  const days = watch.remainingMs().map(([kind, ms]) => [kind, Math.round(ms / DAY_MS)]);
  expect(Object.fromEntries(days)).toEqual({ https: 60, 'https-authority': 2 });
  expect(lines).toHaveLength(1);
});
