// Next.js gives pages and route handlers a copy each of `cluster.js`.
import { connection } from 'next/server';
import { getCluster } from '../cluster.js';
import { exercise } from '../exercise.js';

export default async function Page() {
  await connection();
  const { ticket } = await exercise(await getCluster());
  return <p>{`ticket ${ticket}`}</p>;
}
