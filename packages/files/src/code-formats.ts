// A workbook stores a postal code such as 00501 as the number 501 with the format 00000. The library that reads it hides formats.

const attributes = {
  formatCode: /\sformatCode=(["'])(.*?)\1/,
  numFmtId: /\snumFmtId=(["'])(.*?)\1/,
  s: /\ss=(["'])(.*?)\1/,
};

function attributeOf(tag: string, name: keyof typeof attributes): string | undefined {
  return attributes[name].exec(tag)?.[2];
}

/** For each style, its format if that consists of zeros, hyphens and spaces. */
function formatsOf(styles: string): (string | undefined)[] {
  const formats = new Map<string | undefined, string>();
  for (const [tag] of styles.matchAll(/<(?:\w+:)?numFmt\s[^<>]*>/g)) {
    const format = attributeOf(tag, 'formatCode')?.replaceAll(/\\|"|&quot;|;@$/g, '') ?? '';
    if (/^0[0 -]{0,30}0$/.test(format)) formats.set(attributeOf(tag, 'numFmtId'), format);
  }
  const ofCells = styles.split(/<\/?(?:\w+:)?cellXfs\b/)[1] ?? '';
  return (ofCells.match(/<(?:\w+:)?xf\b[^<>]*>/g) ?? []).map((tag) =>
    formats.get(attributeOf(tag, 'numFmtId')),
  );
}

function formatted(digits: string, format: string): string {
  const width = format.replaceAll(/[ -]/g, '').length;
  const padded = digits.padStart(width, '0');
  let next = padded.length - width;
  return padded.slice(0, next) + format.replaceAll('0', () => padded[next++]!);
}

const integerCells =
  /(<(?:\w+:)?c)(\s[^<>]*>(?:<(?:\w+:)?f\b[^<>]*(?:\/>|>[^<>]*<\/(?:\w+:)?f>))?<(?:\w+:)?v>)(\d+)(?:\.0)?(?=<)/g;

/** Turns the numbers that such a format changes into the text that a spreadsheet shows, and would write to CSV. */
export function withCodesAsText(parts: Readonly<Record<string, string>>): Record<string, string> {
  const formats = formatsOf(Object.values(parts).find((xml) => xml.includes('styleSheet>')) ?? '');
  if (formats.every((each) => each === undefined)) return parts;
  const asText = (cell: string, start: string, rest: string, digits: string): string => {
    const format = formats[Number(attributeOf(rest, 's') ?? 0)];
    if (format === undefined || /\st=["'](?!n["'])/.test(rest.split('>', 1)[0]!)) return cell;
    const text = formatted(digits, format);
    return text === digits ? cell : `${start} t="str"${rest.replace(/\st=["']n["']/, '')}${text}`;
  };
  return Object.fromEntries(
    Object.entries(parts).map(([name, xml]) => [name, xml.replaceAll(integerCells, asText)]),
  );
}
