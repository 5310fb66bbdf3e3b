import { ratioOf } from './report.ts';
import type { Row } from './stored.ts';

const [width, top, rowHeight] = [900, 52, 19];

function text(x: number, y: number, content: string, anchor = 'start'): string {
  const escaped = content.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
  return `<text x="${x}" y="${y}" text-anchor="${anchor}">${escaped}</text>`;
}

/** Draws the ratios as bars to the left or right of 1, with a mark at each target. The axis is logarithmic. */
export function plot(
  rows: readonly (Row & { readonly name: string })[],
  ticks: readonly number[],
): string {
  const [low, high] = [ticks[0]!, ticks.at(-1)!];
  const xOf = (ratio: number): number =>
    Math.round(
      Math.min(765, Math.max(420, 440 + (315 * Math.log(ratio / low)) / Math.log(high / low))),
    );
  const compared = rows.filter(({ peer }) => peer !== undefined);
  const height = top + rowHeight * compared.length + 8;
  const axis = ticks.map(
    (tick) =>
      `<path d="M${xOf(tick)} ${top - 4}V${height - 8}" stroke="${tick === 1 ? '#555' : '#ddd'}"/>` +
      text(xOf(tick), top - 10, `${tick}×`, 'middle'),
  );
  const bars = compared.map(({ name, result, peer, ratio, target, isMissed }, n) => {
    const wanted =
      target.value === undefined
        ? target.ratio
        : ratioOf({ ...result, value: target.value }, peer!);
    const y = top + rowHeight * n;
    return [
      compared[n - 1]?.name === name ? '' : text(10, y + 12, name),
      text(122, y + 12, result.what),
      `<path d="M${xOf(1)} ${y + 8}H${xOf(ratio!)}" stroke="${isMissed ? '#d55e00' : '#0072b2'}" stroke-width="11"/>`,
      wanted === undefined
        ? ''
        : `<path d="M${xOf(wanted)} ${y}v16" stroke="#000" stroke-width="2"/>`,
      text(795, y + 12, ratio!.toFixed(2), 'end'),
      text(802, y + 12, peer!.system),
    ].join('');
  });
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" font-family="sans-serif" font-size="12">`,
    '<rect width="100%" height="100%" fill="#fff"/>',
    text(
      10,
      20,
      'Speed of ThemisDB relative to its peer; further right is faster. Black marks are targets, and orange bars miss them.',
    ),
    ...axis,
    ...bars,
    '</svg>\n',
  ].join('\n');
}
