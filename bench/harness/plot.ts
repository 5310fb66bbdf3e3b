import { figure, verdictOf } from './report.ts';

const width = 720;
const top = 48;
const rowHeight = 30;
const axisX = 470;
const barLengthMax = 230;

function text(x: number, y: number, content: string, attributes = ''): string {
  const escaped = content.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
  return `<text x="${x}" y="${y}"${attributes}>${escaped}</text>`;
}

/** Draws wins to the right of an axis and losses to its left, on a logarithmic scale. */
export function plot(title: string, bars: readonly { label: string; ratio: number }[]): string {
  const longest = Math.max(...bars.map(({ ratio }) => Math.abs(Math.log(ratio))));
  const height = top + rowHeight * bars.length + 12;
  const rows = bars
    .toSorted((a, b) => b.ratio - a.ratio)
    .map(({ label, ratio }, n) => {
      const y = top + rowHeight * (n + 0.5);
      const length = Math.round((barLengthMax * Math.log(ratio)) / longest);
      const isWin = ratio >= 1;
      return [
        text(12, y + 5, label),
        `<path d="M${axisX} ${y}h${length}" stroke="${isWin ? '#0072b2' : '#d55e00'}" stroke-width="18"/>`,
        text(axisX + (isWin ? -8 : 8), y + 5, verdictOf(ratio), isWin ? ' text-anchor="end"' : ''),
      ].join('');
    });
  return svg(height, [
    text(12, 28, title, ' font-weight="bold"'),
    ...rows,
    `<path d="M${axisX} ${top}V${height - 12}" stroke="#555"/>`,
  ]);
}

/** Draws a thin bar for each ratio of CPU times, from the lowest to the highest, on a logarithmic scale. */
export function plotRatios(title: string, ratios: readonly number[]): string {
  const area = { left: 80, width: width - 100, height: 220 };
  const low = Math.floor(Math.log2(Math.min(1, ...ratios)));
  const high = Math.ceil(Math.log2(Math.max(2, ...ratios)));
  const yOf = (ratio: number): number =>
    Math.round(top + (area.height * (high - Math.log2(ratio))) / (high - low));
  const pitch = area.width / ratios.length;
  const bars = ratios
    .toSorted((a, b) => a - b)
    .map((ratio, n) => ({
      isWin: ratio < 1,
      path: `M${(area.left + pitch * (n + 0.5)).toFixed(1)} ${yOf(1)}V${yOf(ratio)}`,
    }));
  const barsOf = (isWin: boolean, colour: string): string => {
    const paths = bars.filter((bar) => bar.isWin === isWin).map(({ path }) => path);
    return `<path d="${paths.join('')}" stroke="${colour}" stroke-width="${(pitch * 1.2).toFixed(1)}"/>`;
  };
  const grid = Array.from({ length: high - low + 1 }, (_, n) => 2 ** (low + n)).flatMap((ratio) => [
    `<path d="M${area.left} ${yOf(ratio)}h${area.width}" stroke="${ratio === 1 ? '#555' : '#ddd'}"/>`,
    text(area.left - 6, yOf(ratio) + 5, `${ratio}×`, ' text-anchor="end"'),
  ]);
  const bottom = top + area.height;
  return svg(bottom + 36, [
    text(12, 28, title, ' font-weight="bold"'),
    ...grid,
    barsOf(true, '#0072b2'),
    barsOf(false, '#d55e00'),
    text(area.left, bottom + 24, `${ratios.length} cases, from the best to the worst`),
  ]);
}

/** Draws a panel for each series of points, two in a row. Both axes begin at zero. */
export function plotLines(
  series: ReadonlyMap<string, readonly (readonly [number, number])[]>,
  unitOfX: string,
): string {
  const panel = { width: 280, height: 120, pitch: 190 };
  const panels = [...series].map(([title, points], n) => {
    const left = 60 + (n % 2) * (width / 2);
    const bottom = 40 + panel.height + panel.pitch * Math.floor(n / 2);
    const xMax = Math.max(...points.map(([x]) => x));
    const yMax = Math.max(...points.map(([, y]) => y));
    const line = points.map(
      ([x, y]) =>
        `${Math.round(left + (panel.width * x) / xMax)} ${Math.round(bottom - (panel.height * y) / yMax)}`,
    );
    return [
      text(left, bottom - panel.height - 14, title, ' font-weight="bold"'),
      text(left - 6, bottom - panel.height + 5, figure(yMax), ' text-anchor="end"'),
      text(left - 6, bottom + 5, '0', ' text-anchor="end"'),
      text(left + panel.width, bottom + 18, `${figure(xMax)} ${unitOfX}`, ' text-anchor="end"'),
      `<path d="M${left} ${bottom - panel.height}V${bottom}h${panel.width}" fill="none" stroke="#555"/>`,
      `<path d="M${line.join('L')}" fill="none" stroke="#0072b2" stroke-width="2"/>`,
    ].join('');
  });
  return svg(panel.pitch * Math.ceil(series.size / 2), panels);
}

function svg(height: number, elements: readonly string[]): string {
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" font-family="sans-serif" font-size="15">`,
    '<rect width="100%" height="100%" fill="#fff"/>',
    ...elements,
    '</svg>\n',
  ].join('\n');
}
