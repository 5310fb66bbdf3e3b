import { z } from 'zod';
import { signatureOf, type AcceptedOrder } from '../../orders/orders.ts';
import { fresh } from '../routing/placement.ts';
import { defineRoute, type Route } from '../routing/route.ts';
import { json } from '../wire/answer.ts';

const order = z
  .object({
    operation_id: z.string(),
    operator_id: z.string(),
    cert_serial: z.string(),
    signed: z.string(),
    method: z.string(),
    path: z.string(),
    content_type: z.string(),
    body: z.string(),
    signature_input: z.string(),
    signature_b64: z.string(),
    certificate_b64: z.string(),
  })
  .meta({ id: 'Order' });

const listedMax = 1000;

export const orderRoutes: readonly Route[] = [
  defineRoute({
    tag: 'audit',
    method: 'GET',
    path: '/api/admin/orders',
    permission: 'server:manage',
    runs: fresh,
    summary: 'List the signed orders that the cluster has accepted.',
    description: 'Each has all that is needed to check its signature again.',
    answers: {
      200: {
        description: `The newest ${listedMax}, the newest first. A server without certificates has none.`,
        schema: z.object({ orders: z.array(order) }),
      },
    },
    errors: [],
    async handle({ services }) {
      const orders = (await services.orders?.newest(listedMax)) ?? [];
      return json(200, { orders: orders.map(orderBody) });
    },
  }),
];

function orderBody(accepted: AcceptedOrder): z.infer<typeof order> {
  return {
    ...signatureOf(accepted),
    signed: new Date(accepted.created * 1000).toISOString(),
    method: accepted.method,
    path: accepted.target,
    content_type: accepted.contentType,
    body: accepted.body,
    signature_input: accepted.input,
    certificate_b64: accepted.certificate,
  };
}
