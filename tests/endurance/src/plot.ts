import type { Recorder, Sample, Usage } from './recorder.ts';

type Line = (sample: Sample) => number | undefined;

const [left, top, width, height, gap] = [60, 130, 820, 100, 36];
const colors = ['#1f4e79', '#d9730d', '#2e8540', '#b3261e', '#7b52ab', '#0e9aa7'];

const ofNodes = (field: keyof Usage): Line[] =>
  colors.map((_, n) => (sample) => sample.nodes[n + 1]?.[field]);

const panels: readonly (readonly [title: string, lines: readonly Line[]])[] = [
  [
    'Operations that succeeded, %',
    [({ operations, failed }) => (100 * (operations - failed)) / Math.max(1, operations)],
  ],
  ['Latency including retries, 99th percentile, ms', [({ p99Ms }) => p99Ms]],
  ['Resident memory by node, MiB', ofNodes('memoryMiB')],
  ['Data folder by node, MiB', ofNodes('diskMiB')],
  ['Open files and sockets by node', ofNodes('openFiles')],
];

const text = (x: number, y: number, words: string, more = ''): string =>
  `<text x="${x.toFixed(0)}" y="${y}" ${more}>${words}</text>`;

/** Draws a run as an SVG image, with one panel for each measure and a band for each event. */
export function plot({ samples, events }: Pick<Recorder, 'samples' | 'events'>): string {
  const end = samples.at(-1)!.seconds;
  const xOf = (seconds: number): number => left + (width * seconds) / end;
  const bottom = top + panels.length * (height + gap) - gap;
  const bands = events.flatMap(({ name, from, to }) => [
    `<path d="M${xOf(from).toFixed(1)} ${top - 22}V${bottom}h${Math.max(1, xOf(to) - xOf(from)).toFixed(1)}V${top - 22}" fill="#e3e6ea"/>`,
    text(0, 0, name, `transform="translate(${xOf(from).toFixed(0)} ${top - 26}) rotate(-40)"`),
  ]);
  const charts = panels.flatMap(([title, lines], n) => {
    const y = top + n * (height + gap);
    const most = Math.max(1, ...lines.flatMap((line) => samples.map((one) => line(one) ?? 0)));
    const pathOf = (line: Line): string =>
      samples
        .map((sample, i) => {
          const value = line(sample);
          if (value === undefined) return '';
          const verb = i > 0 && line(samples[i - 1]!) !== undefined ? 'L' : 'M';
          return `${verb}${xOf(sample.seconds).toFixed(0)} ${(y + height * (1 - value / most)).toFixed(1)}`;
        })
        .join('');
    return [
      text(left, y - 7, title, 'font-weight="bold"'),
      text(left - 6, y + 5, most.toFixed(0), 'text-anchor="end"'),
      text(left - 6, y + height, '0', 'text-anchor="end"'),
      `<path d="M${left} ${y}v${height}h${width}" fill="none" stroke="#888"/>`,
      ...lines.map((line, i) => `<path d="${pathOf(line)}" fill="none" stroke="${colors[i]}"/>`),
    ];
  });
  const axis = [0, 1, 2, 3, 4, 5, 6].map((n) =>
    text(
      xOf((end * n) / 6),
      bottom + 16,
      `${Math.round((end * n) / 360)} min`,
      'text-anchor="middle"',
    ),
  );
  const legend = colors.map((color, n) =>
    text(left + 70 * n, bottom + 38, `node ${n + 1}`, `fill="${color}"`),
  );
  const frame = `viewBox="0 0 ${left + width + 30} ${bottom + 48}" font-family="sans-serif" font-size="12"`;
  const parts = ['<rect width="100%" height="100%" fill="#fff"/>', bands, charts, axis, legend];
  return `<svg xmlns="http://www.w3.org/2000/svg" ${frame}>\n${parts.flat().join('\n')}\n</svg>\n`;
}
