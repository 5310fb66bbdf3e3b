import { hasCode } from '@themisdb/base';
import { nameOf } from '@themisdb/database';
import { operatorCertificateHeader, themisError, type Capability } from '@themisdb/protocol';
import { contentDigestOf, invalidSignature, type SignedOrder } from '../../orders/verify-order.ts';
import { jsonType } from '../wire/media-type.ts';
import type { Exchange } from './exchange.ts';
import type { Route } from './route.ts';

/** Whether the route changes the cluster. This follows from its permission, so that no new route can forget it. */
export function isOrder({ method, permission }: Route): boolean {
  return permission === 'server:manage' && method !== 'GET';
}

/**
 * On a secured server: checks the operator's signature, uses it up, and sets `exchange.order`. A dry run changes
 * nothing and needs none.
 */
export async function mustBeSigned(route: Route, exchange: Exchange, body: unknown): Promise<void> {
  const { orders, audit } = exchange.services;
  const isDryRun = (body as { dry_run?: unknown } | undefined)?.dry_run === true;
  if (orders === undefined || isDryRun || exchange.order !== undefined) return;
  const needed = route.capabilities?.(body) ?? ['rebalance'];
  if (exchange.header('signature') === undefined) throw unsigned(needed, orders.cluster);
  const facts = { who: nameOf(exchange.principal), address: exchange.carrier.address };
  try {
    exchange.order = await orders.accept(await orderOf(exchange, orders.cluster), needed);
  } catch (error) {
    if (hasCode(error, 'CAPABILITY_DENIED')) audit.count('CAPABILITY_DENIED', facts);
    if (hasCode(error, 'SIGNATURE_INVALID', 'ORDER_REPEATED'))
      audit.count('SIGNATURE_FAILED', facts);
    throw error;
  }
  const { nonce, operator, serial } = exchange.order;
  await audit.record('SIGNATURE_VERIFIED', {
    ...facts,
    request_id: exchange.requestId,
    operation_id: nonce,
    operator_id: operator,
    cert_serial: serial,
  });
}

async function orderOf(exchange: Exchange, cluster: string): Promise<SignedOrder> {
  const match = (name: string, pattern: RegExp): string[] => {
    const found = pattern.exec(exchange.header(name) ?? '');
    if (found === null) throw invalidSignature(`the header ${name} is missing or malformed`);
    return found.slice(1);
  };
  const [label, input] = match('signature-input', /^([a-z][\w-]*)=(.+)$/);
  const [signature] = match('signature', new RegExp(`^${label}=:([\\w+/=]+):$`));
  const [certificate] = match(operatorCertificateHeader, /^:([\w+/=]+):$/);
  const body = Buffer.from(await exchange.wholeBody()).toString();
  if (exchange.header('content-digest') !== contentDigestOf(body)) {
    throw invalidSignature('Content-Digest is not the sha-256 of the body');
  }
  if (exchange.header('themis-cluster') !== cluster) {
    throw invalidSignature(`the header Themis-Cluster must name this cluster, ${cluster}`);
  }
  return {
    method: exchange.method,
    target: exchange.carrier.url,
    contentType: exchange.header('content-type') ?? jsonType,
    body,
    input: input!,
    signature: signature!,
    certificate: certificate!,
  };
}

/** Clients that have an operator's key answer this error by sending the request again, signed. */
function unsigned(capabilities: readonly Capability[], cluster: string): Error {
  return themisError('SIGNATURE_REQUIRED', {
    message: `an operator with the capability ${capabilities.join(' and ')} has to sign this change of the cluster: set THEMIS_CERTS to the operator's folder, or give --operator-cert and --operator-key`,
    details: { capabilities, cluster },
  });
}
