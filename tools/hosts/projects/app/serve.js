// Answers each request with an exercise of the cluster, and closes the cluster at a signal.
import { createServer } from 'node:http';
import { exercise } from './exercise.js';

export function serve(getCluster, closeMore) {
  const server = createServer(async (request, response) => {
    // Under node:cluster, each new connection goes to the next worker.
    response.setHeader('connection', 'close');
    try {
      const cluster = await getCluster();
      if (request.url !== '/api') cluster.handler(request, response);
      else response.end(JSON.stringify(await exercise(cluster)));
    } catch (error) {
      response.writeHead(500).end(`${error.code}: ${error.stack}`);
    }
  });
  const stop = async () => {
    await new Promise((resolve) => server.close(resolve));
    await (await getCluster()).close();
    await closeMore?.();
    console.log('the cluster is closed');
    process.disconnect?.();
  };
  process.once('SIGTERM', stop).once('SIGINT', stop);
  server.listen(Number(process.env.PORT), '127.0.0.1', () => process.send?.('ready'));
}
