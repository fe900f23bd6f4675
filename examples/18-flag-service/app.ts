// A service with feature flags, a stock of its own and a nightly report.
import { defineMachine } from 'coxswain';
import { type ClusterOptions, openCluster } from 'coxswain/cluster';
import Fastify, { type FastifyError } from 'fastify';
import { responseTo } from './error-response.ts';

const refusal = (code: string, message: string, data?: object) =>
  Object.assign(new Error(message), { code, data });

const Stock = defineMachine({
  state: () => new Map<string, number>(),
  constraints: (count) => Number.isSafeInteger(count),
  commands: {
    add(stock, { count, item }: { item: string; count: number }) {
      const left = stock.get(item) ?? 0;
      if (!Number.isSafeInteger(count)) throw refusal('ERR_INVALID_INPUT', 'send a whole number');
      if (count < 0 && !stock.has(item)) throw refusal('NOT_FOUND', `there is no ${item}`);
      if (left + count < 0) throw refusal('OUT_OF_STOCK', `not enough ${item}`, { left });
      return stock.set(item, left + count).get(item);
    },
    discontinue: (stock, item: string) => stock.delete(item),
  },
  queries: { all: (stock) => Object.fromEntries(stock) },
});

type Named = { Params: { name: string } };

export async function openApp(options: ClusterOptions = {}, nightly = '0 2 * * *') {
  const cluster = await openCluster({ ...options, machines: { stock: Stock }, replicate: 'flags' });
  const { stock } = cluster.machines;
  const flags = await cluster.live('flags');

  const report = async (dueAt: Date) => {
    const content = Buffer.from(JSON.stringify(await stock.all()));
    return [{ namespace: 'reports', key: dueAt.toISOString(), content }];
  };
  cluster.every('report', nightly, report, { timeZone: 'Europe/Berlin', site: 'main' });

  const app = Fastify();
  // A connection that is kept alive after its last response would delay `app.close()`.
  app.addHook('onSend', async (_request, reply) => {
    if (cluster.signal.aborted) reply.header('connection', 'close');
  });
  app.get('/flags', () => flags.toJSON());
  app.put<Named>('/flags/:name', ({ body, params }) =>
    cluster.keys('flags').set(params.name, body),
  );
  app.get('/stock', () => stock.all());
  app.post<Named & { Body: number }>('/stock/:name', ({ body, params }) =>
    stock.add({ item: params.name, count: body }),
  );
  app.delete<Named>('/stock/:name', ({ params }) => stock.discontinue(params.name));
  app.get<Named>('/reports/:name', async ({ params }, reply) => {
    return (await cluster.keys('reports').get(params.name)) ?? reply.callNotFound();
  });
  app.setErrorHandler((error: FastifyError, _request, reply) => {
    // Fastify's own errors, such as that for malformed JSON, have a status already.
    if (error.statusCode !== undefined) return reply.send(error);
    const { body, status } = responseTo(error);
    if (status === 500) console.error(error);
    return reply.code(status).send(body);
  });
  return { app, close: () => cluster.close(() => app.close()) };
}
