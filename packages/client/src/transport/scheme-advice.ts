/**
 * Returns a hint for a server that accepts connections but does not respond, which often means
 * that only one side uses TLS.
 */
export function schemeAdvice(origin: string): string {
  return origin.startsWith('https:')
    ? ` If it runs without TLS, use ${origin.replace('https:', 'http:')}`
    : ` If it runs with TLS, use ${origin.replace('http:', 'https:')}`;
}
