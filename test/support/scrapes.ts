// Gives real pages of `/metrics` to the rules for Prometheus, and tells which alerts fire.
import { prometheusRules } from 'coxswain/monitor';
import type { ManualClock } from 'coxswain/testkit';
import { expect } from 'vitest';
import { SIGNED } from './http/own-token.ts';
import { hasPromtool, promtool } from './promtool.ts';

/** The pages of the targets that answer, by `JOB/INSTANCE`. */
export type Pages = Readonly<Record<string, string>>;

const SCRAPE_S = 15;

export class Scrapes {
  readonly #series = new Map<string, string[]>();
  #count = 0;

  add(pages: Pages): void {
    for (const [target, page] of Object.entries(pages)) {
      const own = `job="${target.split('/')[0]}",instance="${target}"`;
      for (const [, name, labels = '', value] of page.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)) {
        const series = `${name}{${own},${labels}}`;
        const values = this.#series.get(series) ?? [];
        values[this.#count] = value.replace('+Inf', 'Inf');
        this.#series.set(series, values);
      }
    }
    this.#count++;
  }

  async watch(clock: ManualClock, seconds: number, read: () => Pages | Promise<Pages>) {
    for (let passed = 0; passed < seconds; passed += SCRAPE_S) {
      await clock.advance(SCRAPE_S * 1000);
      this.add(await read());
    }
  }

  /** The labels of each alert that has fired so far. */
  async alerts(rules = prometheusRules()): Promise<readonly Record<string, string>[]> {
    const seconds = this.#count * SCRAPE_S;
    const expr = `count_over_time(ALERTS{alertstate="firing"}[${seconds}s])`;
    // The tool prints a result only if it has expected another one.
    const query = { expr, eval_time: `${seconds - SCRAPE_S}s`, exp_samples: [] };
    const output = await promtool(rules, [this.test(rules, [query])]).catch(
      ({ stderr, stdout }) => {
        if (!`${stdout}${stderr}`.includes('alertname=')) throw new Error(`${stdout}${stderr}`);
        return `${stdout}${stderr}`;
      },
    );
    return [...output.matchAll(/\{alertname=.*?"\}/g)].map(([labels]) => {
      const pairs = [...labels.matchAll(/(\w+)=("(?:[^"\\]|\\.)*")/g)];
      return Object.fromEntries(pairs.map(([, name, value]) => [name, JSON.parse(value)]));
    });
  }

  async fired(rules?: string): Promise<readonly string[]> {
    return [...new Set((await this.alerts(rules)).map(({ alertname }) => alertname))].sort();
  }

  /** A test for `promtool`, with the series that `text` mentions. */
  test(text: string, queries: readonly object[]) {
    const names = new Set(text.match(/coxswain_\w+/g));
    const input_series = [...this.#series]
      .filter(([series]) => names.has(series.slice(0, series.indexOf('{'))))
      .map(([series, all]) => {
        const values = Array.from({ length: this.#count }, (_, at) => all[at] ?? 'stale');
        return { series, values: values.join(' ') };
      });
    return { name: 'scrapes', interval: `${SCRAPE_S}s`, input_series, promql_expr_test: queries };
  }
}

/** Expects the alert to fire if a member keeps showing this page for 11 minutes. */
export async function expectAlert(name: string, page: string): Promise<void> {
  if (!hasPromtool) return console.warn(`The rule ${name} is not tried: promtool is missing.`);
  const scrapes = new Scrapes();
  for (let passed = 0; passed < 660; passed += SCRAPE_S) scrapes.add({ 'coxswain/a': page });
  expect(await scrapes.fired()).toContain(name);
}

/** What the handler of a cluster answers to a local request for `/metrics`. */
export function metricsPage({ handler }): string {
  let page = '';
  const socket = { remoteAddress: '127.0.0.1' };
  const request = { method: 'GET', url: '/metrics', headers: SIGNED, socket };
  const response = { writeHead: () => response, end: (text) => (page = text) };
  handler(request, response);
  expect(page).toMatch(/^(# HELP|$)/);
  return page;
}
