// The routes of the booking service. They get their cluster, so a test can pass one in memory.
import Fastify, { type FastifyError, type FastifyInstance, type FastifyRequest } from 'fastify';
import { ZodError, z } from 'zod';
import type { Shop } from './bookings.ts';
import { responseTo } from './error-response.ts';

const PRICE_CENTS = 4500;
const HoldBody = z.object({ seat: z.string().regex(/^[1-9]\d?[A-F]$/), email: z.email().max(254) });

type ById = { Params: { id: string } };

/** Replace this with your authentication: any client can send this header. */
function userOf({ headers }: FastifyRequest): string {
  const user = headers['x-user'];
  if (typeof user === 'string' && user !== '') return user;
  throw Object.assign(new Error('send the header x-user'), { statusCode: 401 });
}

export function createApp(cluster: Shop): FastifyInstance {
  const { shop } = cluster.machines;
  const app = Fastify();

  // The client chooses the id, so a retry cannot make a second booking.
  app.put<ById>('/bookings/:id', async (request, reply) => {
    const user = userOf(request);
    const { email, seat } = HoldBody.parse(request.body);
    await shop.hold({ id: request.params.id, user, seat, email, cents: PRICE_CENTS });
    return reply.code(204).send();
  });

  // The command may run in another process, so the user and the trace travel in its input.
  app.post<ById>('/bookings/:id/payment', async (request, reply) => {
    const traceparent = request.headers['traceparent']?.toString();
    await shop.buy({ id: request.params.id, user: userOf(request), traceparent });
    return reply.code(202).send();
  });

  // Customers must see their own writes through any process, which is the default.
  app.get<ById>('/bookings/:id', async (request, reply) => {
    const user = userOf(request);
    const booking = await shop.booking(request.params.id);
    return booking?.user === user ? booking : reply.callNotFound();
  });

  // The seating plan may be a second old, because `hold` checks the seat again.
  app.get<ById>('/seats/:id', async ({ params }) => ({
    isTaken: await shop.isTaken(params.id, { consistency: { maxStalenessMs: 1000 } }),
  }));

  app.setErrorHandler((error: FastifyError, _request, reply) => {
    // Fastify's own errors, such as that for malformed JSON, have a status already.
    if (error.statusCode !== undefined) return reply.send(error);
    if (error instanceof ZodError) return reply.code(400).send({ message: z.prettifyError(error) });
    const { body, status } = responseTo(error);
    if (status === 500) console.error(error);
    return reply.code(status).send(body);
  });

  // A connection that is kept alive after its last response would delay `app.close()`.
  app.addHook('onSend', async (_request, reply) => {
    if (cluster.signal.aborted) reply.header('connection', 'close');
  });
  return app;
}
