// Runs the service in three workers, replaces one that is killed, and passes SIGTERM on.
import cluster from 'node:cluster';

cluster.setupPrimary({ exec: 'main.js' });
for (let count = 0; count < 3; count++) cluster.fork();
cluster.on('exit', (worker, code, signal) => {
  console.log(`worker ${worker.process.pid} has ended`);
  if (signal === 'SIGKILL') cluster.fork();
  else if (code !== 0) process.exitCode = 1;
});
process.once('SIGTERM', () => {
  for (const worker of Object.values(cluster.workers)) worker.process.kill('SIGTERM');
});
