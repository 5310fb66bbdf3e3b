import type { Result } from './workload.ts';

export function isOurs({ system }: Result): boolean {
  return system.startsWith('ThemisDB');
}

export function isMoreBetter({ unit }: Result): boolean {
  return unit.endsWith('/s') || unit === 'score';
}

/** Above 1, `result` is better than `peer`, whether they are rates or costs. */
export function ratioOf(result: Result, peer: Result): number {
  return isMoreBetter(result) ? result.value / peer.value : peer.value / result.value;
}

export function figure(value: number): string {
  return value.toLocaleString('en', { maximumSignificantDigits: 3 });
}

/** Formats a result for the terminal. The line of a peer also has the ratios of the earlier results. */
export function lineOf(result: Result, earlier: readonly Result[]): string {
  const { system, what, unit, p50Ms, p99Ms, cpuMs, note } = result;
  const compared = earlier.filter((each) => each.what === what && isOurs(each) && !isOurs(result));
  const details = [
    p50Ms !== undefined && `p50 ${figure(p50Ms)} ms, p99 ${figure(p99Ms!)} ms`,
    cpuMs && `CPU ${figure(cpuMs)} ms`,
    note,
    ...compared.map((each) => `ratio of ${each.system} ${ratioOf(each, result).toFixed(2)}`),
  ].filter(Boolean);
  const line = `  ${system.padEnd(18)} ${figureOrRange(result).padStart(10)} ${unit.padEnd(9)} ${what}`;
  return details.length === 0 ? line : `${line} (${details.join('; ')})`;
}

function figureOrRange({ value, uncertainty }: Pick<Result, 'value' | 'uncertainty'>): string {
  if (uncertainty === undefined) return figure(value);
  return `${figure(Math.floor(value - uncertainty))} to ${figure(Math.ceil(value + uncertainty))}`;
}

export function withUnit(result: Pick<Result, 'value' | 'unit' | 'uncertainty'>): string {
  return `${figureOrRange(result)} ${result.unit}`.replace(/ \w+s\/s$/, '/s').trim();
}

export function verdictOf(ratio: number): string {
  const factor = Math.max(ratio, 1 / ratio);
  if (factor < 1.1) return 'about equal';
  return `${factor.toFixed(factor < 10 ? 1 : 0)}× ${ratio > 1 ? 'faster' : 'slower'}`;
}

export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string =>
    `| ${cells.join(' | ')} |`.replaceAll('  ', ' ');
  return [line(head), `|${'---|'.repeat(head.length)}`, ...rows.map(line)].join('\n');
}
