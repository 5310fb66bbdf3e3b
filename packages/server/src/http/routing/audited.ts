import { isThemisError, type Value } from '@themisdb/base';
import { nameOf } from '@themisdb/database';
import type { Problem } from '@themisdb/protocol';
import type { AuditEvent, AuditFacts } from '../../audit/audit-log.ts';
import type { Answer } from '../wire/answer.ts';
import type { Exchange } from './exchange.ts';

/** The fields of bodies that say what a change is about. Passwords and the like are not among them. */
const toldFields =
  'name namespace user grants permissions type id by from to first last shard_id address serial_number reason'.split(
    ' ',
  );

/**
 * Carries out a change of rights, keys or the cluster once the audit log has it on disk. A change that
 * fails has a second entry.
 */
export async function audited(
  exchange: Exchange,
  event: AuditEvent,
  { body, run }: { readonly body: unknown; readonly run: () => Promise<Answer> | Answer },
): Promise<Answer> {
  const { audit } = exchange.services;
  // Strangers can change nothing, and must not be able to fill the disk by trying.
  if (exchange.principal.type === 'stranger') return run();
  const facts = { ...factsOf(exchange), ...told(body) };
  await exchange.wait(audit.record(event, facts));
  try {
    return await run();
  } catch (error) {
    const code = isThemisError(error) ? error.code : 'INTERNAL';
    await audit.record('REQUEST_FAILED', { request_id: exchange.requestId, code });
    throw error;
  }
}

/** Refusals of input whose status does not tell. */
const ruleCodes = new Set([
  'FOREIGN_KEY_VIOLATION',
  'HOST_NOT_ALLOWED',
  'IDEMPOTENCY_MISMATCH',
  'NAMESPACE_MISMATCH',
  'UNIQUE_VIOLATION',
]);

/** Counts a request that was refused for its sender, its content or its rate. The message may quote data, and stays out. */
export function countRefused(
  { principal, carrier, method, services }: Exchange,
  { status, error: { code } }: Problem,
): void {
  const { audit, access } = services;
  const facts = { who: nameOf(principal), address: carrier.address, method };
  if (code === 'PERMISSION_DENIED' || code === 'UNAUTHENTICATED')
    return audit.count('ACCESS_DENIED', facts);
  if (access.book.isOpen) return;
  if (status === 429) audit.count('RATE_LIMITED', facts);
  else if ([400, 405, 413, 415].includes(status) || ruleCodes.has(code))
    audit.count('INPUT_REFUSED', { ...facts, code });
}

function factsOf({ principal, carrier, method, path, requestId }: Exchange): AuditFacts {
  return {
    who: nameOf(principal),
    ...('certificate' in principal ? { certificate: principal.certificate } : {}),
    address: carrier.address,
    request: `${method} ${path}`,
    request_id: requestId,
  };
}

function told(body: unknown): AuditFacts {
  if (typeof body !== 'object' || body === null) return {};
  const change = Object.entries(body as Readonly<Record<string, Value>>).filter(([field]) =>
    toldFields.includes(field),
  );
  return change.length === 0 ? {} : { change: Object.fromEntries(change) };
}
