import type { AuditEvent, AuditDetails } from '@themisdb/auth';
import { isThemisError, type Value } from '@themisdb/base';
import { nameOf } from '@themisdb/database';
import type { Problem } from '@themisdb/protocol';
import type { HttpResponse } from '../transport/response.ts';
import type { RequestContext } from './request-context.ts';

/**
 * The body fields that are copied to the audit log. Secrets such as passwords must never be listed here.
 */
const auditedFields =
  'name namespace user grants permissions type id by from to first last shard_id address serial_number reason collection as to_ms every_ms full_every_ms keep_ms lost dry_run statement'.split(
    ' ',
  );

/**
 * Runs a change to permissions, keys or the cluster after its audit entry is durable. If the change
 * fails, a second entry records the failure.
 */
export async function audited(
  ctx: RequestContext,
  event: AuditEvent,
  {
    body,
    run,
  }: { readonly body: unknown; readonly run: () => Promise<HttpResponse> | HttpResponse },
): Promise<HttpResponse> {
  const { audit } = ctx.services;
  // Anonymous callers cannot change anything, and their attempts must not fill the disk.
  if (ctx.principal.type === 'anonymous') return run();
  const facts = { ...factsOf(ctx), ...changeFacts(body) };
  await ctx.wait(audit.record(event, facts));
  try {
    // The permission may have been withdrawn while the entry was being written.
    if (ctx.denied !== undefined) throw ctx.denied;
    return await run();
  } catch (error) {
    const code = isThemisError(error) ? error.code : 'INTERNAL';
    await audit.record('REQUEST_FAILED', { request_id: ctx.requestId, code });
    throw error;
  }
}

/** Error codes that count as rejected input although their HTTP status does not say so. */
const ruleCodes = new Set([
  'FOREIGN_KEY_VIOLATION',
  'HOST_NOT_ALLOWED',
  'IDEMPOTENCY_MISMATCH',
  'NAMESPACE_MISMATCH',
  'UNIQUE_VIOLATION',
]);

/**
 * Counts a denied, invalid or rate-limited request in the audit log. The message is omitted, because it
 * may quote data.
 */
export function countRefused(
  { principal, transport, method, services }: RequestContext,
  { status, error: { code } }: Problem,
): void {
  const { audit, access } = services;
  const facts = {
    who: nameOf(principal),
    address: transport.address,
    method,
    ...relayOf(transport),
  };
  if (code === 'PERMISSION_DENIED' || code === 'UNAUTHENTICATED')
    return audit.count('ACCESS_DENIED', facts);
  if (access.snapshot.isOpen) return;
  if (status === 429) audit.count('RATE_LIMITED', facts);
  else if ([400, 405, 413, 415].includes(status) || ruleCodes.has(code))
    audit.count('INPUT_REFUSED', { ...facts, code });
}

function factsOf({ principal, transport, method, path, requestId }: RequestContext): AuditDetails {
  return {
    who: nameOf(principal),
    ...('certificate' in principal ? { certificate: principal.certificate } : {}),
    address: transport.address,
    ...relayOf(transport),
    request: `${method} ${path}`,
    request_id: requestId,
  };
}

/**
 * Returns the audit details that name the node which forwarded the request and vouched for its principal
 * and client address.
 */
export function relayOf({ relayedBy }: RequestContext['transport']): AuditDetails {
  return relayedBy === undefined ? {} : { forwarded_by: relayedBy };
}

function changeFacts(body: unknown): AuditDetails {
  if (typeof body !== 'object' || body === null) return {};
  const change = Object.entries(body as Readonly<Record<string, Value>>).filter(([field]) =>
    auditedFields.includes(field),
  );
  return change.length === 0 ? {} : { change: Object.fromEntries(change) };
}
