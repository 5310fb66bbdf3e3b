/**
 * Returns advice for the error message when a server accepts a connection but does not respond. A common
 * cause is that only one side uses TLS.
 */
export function schemeAdvice(origin: string): string {
  return origin.startsWith('https:')
    ? ` If it runs without TLS, use ${origin.replace('https:', 'http:')}`
    : ` If it runs with TLS, use ${origin.replace('http:', 'https:')}`;
}
