/** The types that a column of a relational collection can have. */
export const columnTypeNames = [
  'string',
  'int',
  'float',
  'decimal',
  'bool',
  'timestamp',
  'date',
  'uuid',
  'bytes',
  'json',
  'array',
  'object',
] as const;

/** Every decimal of up to this many significant digits survives the conversion to a double and back. */
export const doubleDigits = 15;

interface Typed {
  readonly type: string;
  readonly precision?: number | undefined;
  readonly scale?: number | undefined;
}

/**
 * Whether a column holds decimals with more digits than a double can represent. Such values are stored
 * as strings.
 */
export function isWideDecimal({ type, precision = Infinity }: Typed): boolean {
  return type === 'decimal' && precision > doubleDigits;
}

/**
 * Formats a column type as in SQL, such as `decimal(10,2)`. Two columns with the same text accept the
 * same values.
 */
export function columnTypeText({ type, precision, scale = 0 }: Typed): string {
  return precision === undefined ? type : `${type}(${precision},${scale})`;
}
