import { contentDigestOf, invalidSignature, type SignedRequest } from '@themisdb/auth';
import { hasCode } from '@themisdb/base';
import { nameOf } from '@themisdb/database';
import { operatorCertificateHeader, themisError, type Capability } from '@themisdb/protocol';
import { jsonType } from '../transport/media-type.ts';
import { relayOf } from '../../requests/pipeline.ts';
import type { RequestContext } from './request-context.ts';
import type { Route } from './route.ts';

/**
 * Whether the route changes the cluster, and therefore needs an operator's signature. This is derived
 * from the route's method and permission, so that the check cannot be forgotten for a new route.
 */
export function requiresSignature({ method, permission }: Route): boolean {
  return permission === 'server:manage' && method !== 'GET';
}

/**
 * On a secured server, verifies the operator's signature, records its nonce, and sets
 * `ctx.signedRequest`. A dry run needs no signature, because it changes nothing.
 */
export async function mustBeSigned(
  route: Route,
  ctx: RequestContext,
  body: unknown,
): Promise<void> {
  const { signedRequests: orders, audit } = ctx.services;
  if (orders === undefined || isDryRun(body) || ctx.signedRequest !== undefined) return;
  const needed = route.capabilities?.(body) ?? ['rebalance'];
  if (ctx.header('signature') === undefined) throw unsigned(needed, orders.cluster);
  const facts = {
    who: nameOf(ctx.principal),
    address: ctx.transport.address,
    ...relayOf(ctx.transport),
  };
  try {
    const request = await readSignedRequest(ctx, orders.cluster);
    ctx.signedRequest = route.isReplayable
      ? orders.verify(request, needed)
      : await orders.accept(request, needed);
  } catch (error) {
    if (hasCode(error, 'CAPABILITY_DENIED')) audit.count('CAPABILITY_DENIED', facts);
    if (hasCode(error, 'SIGNATURE_INVALID', 'REQUEST_REPLAYED'))
      audit.count('SIGNATURE_FAILED', {
        ...facts,
        request: `${route.method} ${route.path}`,
        reason: error.code,
      });
    throw error;
  }
  const { nonce, operator, serial } = ctx.signedRequest;
  await audit.record('SIGNATURE_VERIFIED', {
    ...facts,
    request_id: ctx.requestId,
    operation_id: nonce,
    operator_id: operator,
    cert_serial: serial,
  });
}

async function readSignedRequest(ctx: RequestContext, cluster: string): Promise<SignedRequest> {
  const match = (name: string, pattern: RegExp): string[] => {
    const found = pattern.exec(ctx.header(name) ?? '');
    if (found === null) throw invalidSignature(`the header ${name} is missing or malformed`);
    return found.slice(1);
  };
  const [label, input] = match('signature-input', /^([a-z][\w-]*)=(.+)$/);
  const [signed, signature] = match('signature', /^([a-z][\w-]*)=:([\w+/=]+):$/);
  if (signed !== label) throw invalidSignature('the header signature is missing or malformed');
  const [certificate] = match(operatorCertificateHeader, /^:([\w+/=]+):$/);
  const body = Buffer.from(await ctx.wholeBody()).toString();
  if (ctx.header('content-digest') !== contentDigestOf(body)) {
    throw invalidSignature('Content-Digest is not the sha-256 of the body');
  }
  if (ctx.header('themis-cluster') !== cluster) {
    throw invalidSignature(`the header Themis-Cluster must name this cluster, ${cluster}`);
  }
  return {
    method: ctx.method,
    target: ctx.transport.url,
    contentType: ctx.header('content-type') ?? jsonType,
    body,
    input: input!,
    signature: signature!,
    certificate: certificate!,
  };
}

/**
 * Returns the error for a missing signature. A client that has an operator key responds by signing and
 * resending the request.
 */
function unsigned(capabilities: readonly Capability[], cluster: string): Error {
  return themisError('SIGNATURE_REQUIRED', {
    message: `an operator with the capability ${capabilities.join(' and ')} has to sign this change of the cluster: set THEMIS_CERTS to the operator's folder, or give --operator-cert and --operator-key`,
    details: { capabilities, cluster },
  });
}

/** Whether a request only asks what it would change. */
export function isDryRun(body: unknown): boolean {
  return (body as { dry_run?: unknown } | undefined)?.dry_run === true;
}
