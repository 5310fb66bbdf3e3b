/** For a port that takes connections and gives no answer, as when only one side speaks TLS. */
export function schemeAdvice(origin: string): string {
  return origin.startsWith('https:')
    ? ` If it runs without TLS, use ${origin.replace('https:', 'http:')}`
    : ` If it runs with TLS, use ${origin.replace('http:', 'https:')}`;
}
