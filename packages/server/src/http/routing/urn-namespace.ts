import { isName } from '@themisdb/protocol';

/**
 * The namespace in a URN, which may be percent-encoded. It is the namespace of a request that has no
 * X-Themis-Namespace. Returns undefined for other references; the route reports malformed ones.
 */
export function namespaceInUrn(reference: string): string | undefined {
  const name = /^urn(?::|%3a)themis(?::|%3a)\w+(?::|%3a)([\w-]+)(?::|%3a)/i.exec(reference)?.[1];
  return name !== undefined && isName(name) ? name : undefined;
}
