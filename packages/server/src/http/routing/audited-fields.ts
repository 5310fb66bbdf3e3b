import type { ValueObject } from '@themisdb/base';

/**
 * The body fields that are copied to the audit log. Secrets such as passwords must never be listed here.
 */
const auditedFields =
  'name namespace user grants permissions type id by from to first last shard_id address serial_number reason collection as replace to_ms every_ms full_every_ms keep_ms lost'.split(
    ' ',
  );

export function auditedPart(body: unknown): ValueObject | undefined {
  if (typeof body !== 'object' || body === null) return undefined;
  const change = Object.entries(body as ValueObject).filter(([field]) =>
    auditedFields.includes(field),
  );
  return change.length === 0 ? undefined : Object.fromEntries(change);
}
