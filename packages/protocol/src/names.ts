import { themisError } from './errors.ts';

export const models = ['relational', 'document', 'graph', 'vector', 'timeseries'] as const;
export type Model = (typeof models)[number];

export function isModel(text: string): text is Model {
  return (models as readonly string[]).includes(text);
}

export const defaultNamespace = 'default';

/**
 * The namespace that stores users and API keys. No grant applies to it, not even one for all namespaces.
 */
export const systemNamespace = '_system';
export const keyBytesMax = 254;

const namePattern = /^[A-Za-z_][A-Za-z0-9_-]{0,255}$/;

export function isName(text: string): boolean {
  return namePattern.test(text);
}

/** Validates a name and returns it. @throws INVALID_NAME with the kind of name and the naming rules. */
export function mustName(
  name: string,
  what: 'collection' | 'namespace' | 'index' | 'graph' | 'analyzer',
): string {
  if (isName(name)) return name;
  throw themisError('INVALID_NAME', {
    message: `${what} name ${JSON.stringify(name.slice(0, 80))} is not allowed: 1 to 256 characters, a letter or _ first, then letters, digits, _ and -`,
    details: { what, name: name.slice(0, 300) },
  });
}
