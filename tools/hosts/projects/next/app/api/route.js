import { getCluster } from '../../cluster.js';
import { exercise } from '../../exercise.js';

export async function GET() {
  return Response.json(await exercise(await getCluster()));
}
