import type { RevocationRecord } from '@themisdb/auth';
import { nameOf } from '@themisdb/database';
import { normalSerial } from '@themisdb/pki';
import { z } from 'zod';
import { leader } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json } from '../../transport/response.ts';
import { knownSerials } from './certificate-list.ts';
import { themisError } from '@themisdb/protocol';

const place = {
  tag: 'access',
  permission: 'server:manage',
  runs: leader,
  path: '/api/admin/revocations',
} as const;

const revocation = z
  .object({ serial_number: z.string(), reason: z.string().optional(), revoked: z.string() })
  .meta({ id: 'Revocation' });

/** Routes for revoking certificates. */
export const revocationRoutes: readonly Route[] = [
  defineRoute({
    ...place,
    method: 'GET',
    summary: 'List the revoked certificates.',
    responses: {
      200: {
        description: 'The revocations, newest first.',
        schema: z.object({ revocations: z.array(revocation) }),
      },
    },
    errors: [],
    async handle({ services }) {
      await services.access.refresh();
      const records = services.access.snapshot.revocations();
      const newest = records.toSorted((a, b) => b.createdMs - a.createdMs);
      return json(200, { revocations: newest.map(bodyOf) });
    },
  }),
  defineRoute({
    ...place,
    method: 'POST',
    audit: 'CERTIFICATE_REVOKED',
    capabilities: () => ['revoke'],
    summary: 'Revoke a certificate.',
    description:
      'Within a second, every node closes the connections that use the certificate and rejects new ones. A revocation cannot be undone.',
    body: {
      schema: z
        .strictObject({
          serial_number: z
            .string()
            .regex(/^(?:[0-9A-Fa-f]{2}:?){1,20}$/, 'expected 2 to 40 hexadecimal digits')
            .meta({ description: 'In hexadecimal digits, as `openssl x509 -serial` prints it.' }),
          reason: z.string().max(200).optional(),
        })
        .meta({ id: 'NewRevocation' }),
    },
    responses: {
      200: { description: 'Revoked.', schema: z.object({ serial_number: z.string() }) },
    },
    errors: ['INVALID_FIELD', 'REVOCATION_INCOMPLETE'],
    async handle(ctx, { body }) {
      const serial = normalSerial(body.serial_number);
      const { certificates } = ctx.services;
      if (certificates !== undefined)
        mustBeWhole(serial, knownSerials(certificates).map(normalSerial));
      const isOfThisNode = serial === certificates?.current.serial;
      await ctx.services.users.revoke(
        { serial, who: nameOf(ctx.principal), reason: body.reason, isOfThisNode },
        ctx,
      );
      return { ...json(200, { serial_number: serial }), isLeadershipConfirmed: true };
    },
  }),
];

/** The form of the serial numbers that `themisdb secure` issues. */
const ownSerial = /^[4-7][\dA-F]{31}$/;

/** Refuses a part of a serial number, whose revocation would leave the certificate valid. */
function mustBeWhole(serial: string, known: readonly string[]): void {
  if (known.includes(serial)) return;
  const isPart = known.every((each) => ownSerial.test(each))
    ? serial.length !== 32
    : serial.length >= 8 && known.some((each) => each.startsWith(serial));
  if (isPart)
    throw themisError('INVALID_FIELD', {
      message: `${serial} is not the whole serial number of a certificate of this cluster; give all its digits`,
      details: { path: ['serial_number'] },
    });
}

function bodyOf({ serial, reason, createdMs }: RevocationRecord): object {
  return { serial_number: serial, reason, revoked: new Date(createdMs).toISOString() };
}
