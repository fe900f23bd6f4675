// Everything that leaves the service: payments and emails.
import { FinalError } from 'coxswain';
import type { Charge, Mail, Shop } from './bookings.ts';

/** Charges and mails in this process. Any members and workers may call it. */
export function serve(cluster: Shop, paymentsUrl: string, send: (mail: Mail) => unknown): void {
  cluster.consume('shop', 'mail', send);
  cluster.consume('shop', 'charge', charge, { timeoutMs: 30_000 });

  async function charge(order: Charge, { id, signal }: { id: string; signal: AbortSignal }) {
    const body = JSON.stringify({ order: order.id, cents: order.cents });
    const headers = {
      'content-type': 'application/json',
      'idempotency-key': id,
      ...(order.traceparent && { traceparent: order.traceparent }),
    };
    const response = await fetch(paymentsUrl, { method: 'POST', headers, body, signal });
    const text = await response.text();
    if (response.status === 402) throw new FinalError(text);
    if (!response.ok) throw new Error(`the payment service answered ${response.status}`);
    return text;
  }
}
