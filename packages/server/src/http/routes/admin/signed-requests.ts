import { z } from 'zod';
import { signatureOf, type AcceptedRequest } from '../../../signed-requests/signed-requests.ts';
import { currentCatalog } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json } from '../../transport/response.ts';

const signedRequest = z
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
  .meta({ id: 'SignedRequest' });

const listedMax = 1000;

export const signedRequestRoutes: readonly Route[] = [
  defineRoute({
    tag: 'audit',
    method: 'GET',
    path: '/api/admin/signed-requests',
    permission: 'server:manage',
    runs: currentCatalog,
    summary: 'List the signed requests that the cluster has accepted.',
    description: 'Each entry contains everything needed to verify its signature again.',
    responses: {
      200: {
        description: `The newest ${listedMax}, newest first. A server without certificates has none.`,
        schema: z.object({ requests: z.array(signedRequest) }),
      },
    },
    errors: [],
    async handle({ services }) {
      const requests = (await services.signedRequests?.newest(listedMax)) ?? [];
      return json(200, { requests: requests.map(signedRequestBody) });
    },
  }),
];

function signedRequestBody(accepted: AcceptedRequest): z.infer<typeof signedRequest> {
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
