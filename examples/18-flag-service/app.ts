// A service with feature flags, a stock of its own and a nightly report.
import { defineMachine, MachineError } from 'coxswain';
import { type ClusterOptions, openCluster } from 'coxswain/cluster';
import Fastify from 'fastify';

const Stock = defineMachine({
  transactional: true,
  state: () => new Map<string, number>(),
  commands: {
    add(stock, { count, item }: { item: string; count: number }) {
      const left = (stock.get(item) ?? 0) + count;
      if (!Number.isSafeInteger(left) || left < 0) throw new Error(`cannot add ${count} ${item}`);
      return stock.set(item, left).get(item);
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
  app.setErrorHandler((error: Error & { retryable?: boolean }, _request, reply) => {
    if (error instanceof MachineError) return reply.code(409).send(error);
    return error.retryable ? reply.code(503).send(error) : reply.send(error);
  });
  return { app, close: () => cluster.close(() => app.close()) };
}
