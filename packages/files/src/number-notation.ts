import type { DecimalMark } from './options.ts';

/** A number as SQL writes it, for each decimal mark with which a cell is valid. `1.234` is valid with both. */
export type NumberReadings = Partial<Record<DecimalMark, string>>;

/** Digits are grouped by three, or as in India by two before the last three. */
function patternOf(decimal: string, group: string): RegExp {
  const grouped = `[1-9]\\d{0,2}(?<by>[${group}'’ \u00a0\u202f])(?:(?:\\d{3}\\k<by>)*|(?:\\d\\d\\k<by>)+)\\d{3}`;
  return new RegExp(
    `^(?<sign>[+−-]?)(?<whole>${grouped}|\\d*)(?:[${decimal}](?<fraction>\\d+))?(?<exponent>[eE][+-]?\\d+)?$`,
  );
}

const patterns = { point: patternOf('.', ','), comma: patternOf(',', '.') };

export function readNumber(cell: string, mark: DecimalMark): string | undefined {
  if (cell.length > 1000) return undefined;
  // Accountants write a negative amount as (3.75) or 3.75-.
  const signed = cell.replace(/^\((\d.*[.,]\d+)\)$|^(\d.*[.,]\d+)-$/, '-$1$2');
  const parts = patterns[mark].exec(signed)?.groups;
  if (parts === undefined) return undefined;
  const { sign = '', whole = '', fraction, exponent = '' } = parts;
  if (whole === '' && fraction === undefined) return undefined;
  const digits = whole.replaceAll(/\D/g, '') + (fraction === undefined ? '' : `.${fraction}`);
  return sign.replace('−', '-') + digits + exponent;
}

export function numberReadings(cell: string): NumberReadings {
  const [point, comma] = [readNumber(cell, 'point'), readNumber(cell, 'comma')];
  return { ...(point !== undefined && { point }), ...(comma !== undefined && { comma }) };
}
