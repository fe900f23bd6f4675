// Holds runs, lines and splits against the true causal history, while sites restart, are restored
// and are cloned, and while messages come late, twice, or to another copy of their site.
import { expect, test } from 'vitest';
import { createPrng, nextFloat } from '../../../src/lib/prng.ts';
import { covers, dotText } from '../../../src/versions/internal.ts';
import { howMany } from '../../support/how-many.ts';
import { seededRandom } from '../../support/seed.ts';
import { ModelSite } from '../../support/sync/lineage-model.ts';

function pull(reader, source, isWhole = true) {
  let response = {};
  for (let trip = 0; trip < 8; trip++) {
    response = source.answer(reader.header(response.lines));
    if (reader.meet(response) && reader.apply(response, isWhole)) return;
  }
  throw new Error(`${reader.id} and ${source.id} never agree on their lines`);
}

function checkCausality({ id, writes }) {
  for (const later of writes) {
    for (const { dot, key, serial } of writes) {
      if (key !== later.key || covers(later.ctx, dot) === later.past.has(serial)) continue;
      throw new Error(`at ${id}, the context of write ${later.serial} is wrong about ${serial}`);
    }
  }
}

function simulate(seed, copies) {
  const prng = createPrng(seed);
  const random = () => nextFloat(prng);
  const pick = (list) => list[Math.floor(random() * list.length)];
  const names = ['ap', 'eu', 'sa', 'us'].slice(0, pick([2, 3, 4]));
  const sites = names.map((name) => new ModelSite(name, random).start());
  const peersOf = (site) => sites.filter(({ name }) => name !== site.name);
  const [images, responses] = [[], []];
  for (let step = 0; step < 100; step++) {
    const [luck, site] = [random() * 100, pick(sites)];
    if (luck < 30) site.write(step, pick(['a', 'b']));
    else if (luck < 52) pull(site, pick(peersOf(site)), random() < 0.7);
    else if (luck < 64) responses.push([site, pick(peersOf(site)).answer(site.header({}))]);
    else if (luck < 80 && responses.length > 0) {
      const [reader, response] = pick(responses.slice(-4));
      // The machine must refuse a batch by itself, because lines change after they are compared.
      if (random() < 0.5) reader.meet(response);
      reader.apply(response, random() < 0.7);
    } else if (luck < 88) site.start();
    else if (luck < 95) images.push(site.copy());
    else if (copies !== 'restarts' && images.length > 0) {
      const copy = pick(images).copy().start();
      const isClone = copies === 'clones' && random() < 0.5;
      sites[isClone ? sites.length : sites.findIndex(({ name }) => name === copy.name)] = copy;
    }
    checkCausality(site);
  }
  const surviving = new Set(sites.flatMap(({ writes }) => writes.map(({ serial }) => serial)));
  for (let round = 0; round < 4; round++) {
    for (const site of sites) for (const peer of peersOf(site)) pull(site, peer);
  }
  return { sites, surviving };
}

test.each(['restarts', 'restores', 'clones'])(
  'after %s, all sites have each surviving write once, with one name and its true past',
  (copies) => {
    const first = Math.floor(seededRandom()() * 2 ** 30);
    let splits = 0;
    for (let seed = first; seed < first + howMany(100, 2000); seed++) {
      const { sites, surviving } = simulate(seed, copies);
      const namesAt = ({ writes }) => writes.map(({ dot, serial }) => `${serial} ${dotText(dot)}`);
      for (const site of sites) {
        checkCausality(site);
        const serials = site.writes.map(({ serial }) => serial);
        expect(serials.sort().join(), `seed ${seed}`).toBe([...surviving].sort().join());
        expect(namesAt(site).sort().join(), `seed ${seed}`).toBe(namesAt(sites[0]).sort().join());
        splits += site.splits.length;
      }
    }
    expect(splits > 0).toBe(copies !== 'restarts');
  },
);
