import { createHash, randomUUID, sign, X509Certificate } from 'node:crypto';
import type { SignedRequest } from '@themisdb/auth';
import type { TestClient, TestRequest } from './test-server.ts';

/** Returns the name and identity for which a node wants requests to be signed. */
export async function audienceAt(node: Pick<TestClient, 'send'>): Promise<{ cluster: string }> {
  const { json } = await node.send('POST', '/api/admin/init', { json: { without: [] } });
  return { cluster: json.error.details.cluster };
}

/**
 * Signs a request as docs/reference/signed-requests.md specifies, independently of the server's and
 * client's code.
 */
export function signedRequest(
  { cert, key }: { readonly cert: string; readonly key: string },
  path: string,
  json: unknown,
  { method = 'POST', query = '?', cluster = 'test', nowMs = Date.now() } = {},
): TestRequest {
  const sha256 = (bytes: string | Uint8Array): string =>
    createHash('sha256').update(bytes).digest('base64');
  const { raw } = new X509Certificate(cert);
  const body = JSON.stringify(json);
  const created = Math.floor(nowMs / 1000);
  const input = `("@method" "@path" "@query" "content-type" "content-digest" "themis-cluster");tag="themis-operation";keyid="${sha256(raw)}";nonce="${randomUUID()}";created=${created};expires=${created + 60}`;
  const base = `"@method": ${method}
"@path": ${path}
"@query": ${query}
"content-type": application/json
"content-digest": sha-256=:${sha256(body)}:
"themis-cluster": ${cluster}
"@signature-params": ${input}`;
  const signature = sign('sha256', Buffer.from(base), { key, dsaEncoding: 'ieee-p1363' });
  const headers = {
    'content-digest': `sha-256=:${sha256(body)}:`,
    'themis-cluster': cluster,
    'themis-operator-certificate': `:${raw.toString('base64')}:`,
    'signature-input': `sig1=${input}`,
    signature: `sig1=:${signature.toString('base64')}:`,
  };
  return { body, headers };
}

/** Signs a request and returns it in the form in which a node stores it. */
export function storedRequest(...given: Parameters<typeof signedRequest>): SignedRequest {
  const headers = signedRequest(...given).headers!;
  return {
    method: 'POST',
    target: given[1],
    contentType: 'application/json',
    body: JSON.stringify(given[2]),
    input: headers['signature-input']!.slice('sig1='.length),
    signature: headers['signature']!.split(':')[1]!,
    certificate: headers['themis-operator-certificate']!.split(':')[1]!,
  };
}
