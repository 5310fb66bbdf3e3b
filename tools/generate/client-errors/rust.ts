import { errorCatalog, type ErrorSpec } from '@themisdb/protocol';
import { pascalCase, wrap } from './text.ts';

/** An enum of all codes, with a variant for those of a newer server. */
export function rustErrors(): string {
  const specs = Object.entries(errorCatalog) as [string, ErrorSpec][];
  const variants = specs.map(([code, { meaning }]) => {
    const lines = wrap(meaning, 90).map((line) => `    /// ${line}\n`);
    return `${lines.join('')}    ${pascalCase(code)},\n`;
  });
  const rows = specs.map(([code, { kind, retryable = false }]) => {
    const name = kind === 'not-found' ? 'NotFound' : pascalCase(kind.toUpperCase());
    return `    (ErrorCode::${pascalCase(code)}, "${code}", ErrorKind::${name}, ${retryable}),\n`;
  });
  return `// Generated from packages/protocol/src/errors.ts by
// UPDATE_DOCS=1 npx vitest run tools/generate

use crate::error::ErrorKind;

/// All ThemisDB error codes. Codes are stable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ErrorCode {
${variants.join('')}    /// A code that only a newer server knows; [\`Error::code_text\`](crate::Error::code_text) returns its text.
    Unknown,
}

/// Code, text, kind, and whether the same call may succeed later.
#[rustfmt::skip]
pub(crate) const CATALOG: &[(ErrorCode, &str, ErrorKind, bool)] = &[
${rows.join('')}];
`;
}
