import { errorCatalog, type ErrorSpec } from '@themisdb/protocol';
import { wrap } from './text.ts';

/** An enum of all codes. */
export function javaErrors(): string {
  const specs = Object.entries(errorCatalog) as [string, ErrorSpec][];
  const constants = specs.map(([code, { kind, retryable = false, meaning }]) => {
    const comment = wrap(meaning, 90).join('\n   * ');
    const text = comment.includes('\n') ? `/**\n   * ${comment}\n   */` : `/** ${comment} */`;
    return `  ${text}
  ${code}(ErrorKind.${kind.toUpperCase().replace('-', '_')}, ${retryable})`;
  });
  return `package org.themisdb;

import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * All ThemisDB error codes. Generated from packages/protocol/src/errors.ts by
 * {@code UPDATE_DOCS=1 npx vitest run tools/generate}.
 */
public enum ErrorCode {
${constants.join(',\n\n')};

  private static final Map<String, ErrorCode> byName =
      Arrays.stream(values()).collect(Collectors.toMap(Enum::name, Function.identity()));

  private final ErrorKind kind;
  private final boolean isRetryable;

  ErrorCode(ErrorKind kind, boolean isRetryable) {
    this.kind = kind;
    this.isRetryable = isRetryable;
  }

  static Optional<ErrorCode> find(String name) {
    return Optional.ofNullable(byName.get(name));
  }

  public ErrorKind kind() {
    return kind;
  }

  /** Whether the same call may succeed later without being changed. */
  public boolean isRetryable() {
    return isRetryable;
  }
}
`;
}
