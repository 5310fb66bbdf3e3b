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
