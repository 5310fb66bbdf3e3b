import type { ErrorKind } from '@themisdb/base';
import { errorCatalog, type ErrorSpec } from '@themisdb/protocol';
import { pascalCase, wrap } from './text.ts';

const baseOfKind: Readonly<Record<ErrorKind, string>> = {
  invalid: 'InvalidError',
  denied: 'DeniedError',
  'not-found': 'NotFoundError',
  conflict: 'ConflictError',
  unavailable: 'UnavailableError',
  exhausted: 'ExhaustedError',
  timeout: 'TimedOutError',
  corruption: 'CorruptionError',
  unsupported: 'UnsupportedError',
  internal: 'InternalError',
};

/** Generates one exception class per error code, as a subclass of the class for its kind. */
export function pythonErrors(): string {
  const specs = Object.entries(errorCatalog) as [string, ErrorSpec][];
  const kinds = new Set(specs.map(([, { kind }]) => baseOfKind[kind]));
  const imports = [...kinds, 'ThemisError'].sort();
  const classes = specs.map(([code, spec]) => {
    const retryable = spec.retryable === true ? '\n    retryable = True' : '';
    return `class ${pascalCase(code)}(${baseOfKind[spec.kind]}):
    """${wrap(spec.meaning, 90).join('\n    ')}"""

    code = "${code}"${retryable}
`;
  });
  const exported = [...imports, ...specs.map(([code]) => pascalCase(code))].sort();
  const names = specs.map(([code]) => `    ${pascalCase(code)},\n`);
  return `"""All ThemisDB errors: one class per error code, derived from the class for its kind."""

# Generated from packages/protocol/src/errors.ts by
# UPDATE_DOCS=1 npx vitest run tools/generate

from ._error import (
${imports.map((name) => `    ${name},\n`).join('')})

${classes.map((each) => `\n${each}\n`).join('')}
_classes: tuple[type[ThemisError], ...] = (
${names.join('')})

__all__ = [
${exported.map((name) => `    "${name}",\n`).join('')}]

error_classes: dict[str, type[ThemisError]] = {each.code: each for each in _classes}
`;
}
