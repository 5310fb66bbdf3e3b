import { equalValues, objectFrom, type Value, type ValueObject } from '@themisdb/base';
import { mustName } from '@themisdb/protocol';
import type { AnalyzerInfo } from '@themisdb/catalog';
import { openValue, sealValue } from '../format/sealed-value.ts';

/** @throws INVALID_NAME */
export function defineAnalyzer(
  namespace: string,
  name: string,
  definition: ValueObject,
): AnalyzerInfo {
  mustName(name, 'analyzer');
  return { namespace, name, definition };
}

export function isSameAnalyzer(a: AnalyzerInfo, b: AnalyzerInfo): boolean {
  return equalValues(a.definition, b.definition);
}

export function encodeAnalyzers(analyzers: readonly AnalyzerInfo[]): Uint8Array {
  return sealValue(
    analyzers.map(({ namespace, name, definition }): Value => {
      return objectFrom({ namespace, name, definition });
    }),
  );
}

export function decodeAnalyzers(bytes: Uint8Array): readonly AnalyzerInfo[] {
  return openValue(bytes, 'the named analyzers') as unknown as readonly AnalyzerInfo[];
}
