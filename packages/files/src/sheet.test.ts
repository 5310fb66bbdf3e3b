import { strToU8, zipSync } from 'fflate';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { ColumnBody } from '@themisdb/protocol';
import { questionIn, textFormatOf, type FileOptions } from './options.ts';
import { openSheet, type Sheet } from './sheet.ts';
import { memoryFile } from './testing/memory-file.ts';

type Given = Partial<FileOptions> & { name?: string; into?: Record<string, string> };

function open(content: string | Uint8Array, given: Given = {}): Promise<Sheet> {
  const { name = 'a.csv', into, ...options } = given;
  const columns = Object.entries(into ?? {}).map(([name, type]) => ({ name, type }) as ColumnBody);
  return openSheet(
    memoryFile(name, content),
    { format: textFormatOf(name)!, ...options },
    into === undefined ? 'new table' : { model: 'relational', columns },
  );
}

/** The header and the rows, with `|` between cells and ` / ` between rows. */
async function read(content: string | Uint8Array, given?: Given): Promise<string> {
  const sheet = await open(content, given);
  const lines = [sheet.columns.map(({ attribute }) => attribute).join('|')];
  for await (const rows of sheet.rows())
    for (const { cells, problem } of rows) lines.push(problem ?? cells.join('|'));
  return lines.join(' / ');
}

const orders = { into: { id: 'int', day: 'date', amount: 'decimal' } };

test.each<[string, string, Given?]>([
  ['sep=;\nid;a,b\n1;2,x', 'id|a,b / 1|2,x'],
  ['\n,\nid,name\n1,Ann\n,\n\n2,Bob\n,', 'id|name / 1|Ann / 2|Bob'],
  ['id,name\n1,Ann\n,\n', 'id|name / 1|Ann / |', { keepEmptyRows: true }],
  ['ID,Amount\n1,2', 'id|amount / 1|2', orders],
  ['ID,id\n1,2', 'ID|id / 1|2', orders],
  [',id,amount,\n,1,2,\n,3,4', 'id|amount / 1|2 / 3|4', orders],
  [',name\nann,Ann\nbob,Bob', 'column1|name / ann|Ann / bob|Bob'],
  ['id, name, n\n1, "Berg, ""A""", 2.50\n2, Bob ,3', 'id|name|n / 1|Berg, "A"|2.50 / 2|Bob|3'],
  ['id,name\n1, Ann ', 'id|name / 1| Ann '],
  ['"Order\nnumber";name\n1;Ann', 'Order\nnumber|name / 1|Ann'],
  ['id;price, net;price, gross;size, cm\n1;2;3;4', 'id|price, net|price, gross|size, cm / 1|2|3|4'],
  ['id\tname\n1\t"Berg, Ann"', 'id|name / 1|Berg, Ann', { name: 'a.txt' }],
  ['land,2023,2024\nDE,1,2', 'land|2023|2024 / DE|1|2'],
  ['id;amount\n1;12,50\n2;1.234\n3;-1.234,5', 'id|amount / 1|12.50 / 2|1234 / 3|-1234.5'],
  ['id,amount\n1,"1,234.50"\n2,"1,234"\n3,7', 'id|amount / 1|1234.50 / 2|1234 / 3|7'],
  ["id;amount\n1;1'234.5\n2;1\u00a0234", 'id|amount / 1|1234.5 / 2|1234'],
  ['id,amount\n1,1.234', 'id|amount / 1|1.234', orders],
  ['a;b\n(3,75);2,5-', 'a|b / -3.75|-2.5', { name: 'a.tsv' }],
  ['a;b\n1,5;1,234', 'a|b / 1.5|1.234'],
  ['ip,tel,v\n10.100.200.123,555 123 456,1.2.10', 'ip|tel|v / 10.100.200.123|555 123 456|1.2.10'],
  ['ip;tel\n10.100.200.123;+49 151 234 567', 'ip|tel / 10.100.200.123|+49 151 234 567'],
  ['id;tel\n1;555 123 456\n2;91 23 456', 'id|tel / 1|555 123 456 / 2|91 23 456'],
  ['id;n\n1;555 123 456', 'id|n / 1|555123456', { decimal: 'comma' }],
  ['id;n\n1;1 234 567\n2;25 000', 'id|n / 1|1234567 / 2|25000'],
  ['n\n1.234\n12,5\n3\n', 'n / 1234 / 12.5 / 3'],
  ['n;id\n1.234;1\n2,5;2\nx;3\ny;4\nz;5', 'n|id / 1234|1 / 2.5|2 / x|3 / y|4 / z|5', { into: {} }],
  ['id,n\n1,2\n2,3\n,6', 'id|n / 1|2 / 2|3 / |6'],
  ['id,n\n1,2\n2,3\n3,5', 'id|n / 1|2 / 2|3 / 3|5'],
  ['film,n\nUp,2\nTotal Recall,3\nHer,1', 'film|n / Up|2 / Total Recall|3 / Her|1'],
  ['a;b\n007;1.2.2024 foo\n1,5;3.4.2024 bar', 'a|b / 007|1.2.2024 foo / 1,5|3.4.2024 bar'],
  ['day\n04/03/2024\n31/02/2024', 'day / 04/03/2024 / 31/02/2024'],
  ['day\n4-Mar-24', 'day / 2024-03-04', { dateOrder: 'dmy' }],
  ['id,a,b\nx,NA,NA\ny,1,2\nz,3,4', 'id|a|b / x|NA|NA / y|1|2 / z|3|4'],
  ['id,a,b\n1,"1,2","3,05"', 'id|a|b / 1|1.2|3.05'],
  ['id,n\n1,2\n2,3\nA7,6', 'id|n / 1|2 / 2|3 / A7|6'],
  ['_key,a\nk,"1,5"', '_key|a / k|1,5'],
  ['id;note\n1;1,5\n2;many', 'id|note / 1|1,5 / 2|many'],
  ['day\n03.04.2024\n5.6.2024 9:05', 'day / 2024-04-03 / 2024-06-05 09:05'],
  ['day\n04/03/2024\n23/11/2024\n2024-01-02', 'day / 2024-03-04 / 2024-11-23 / 2024-01-02'],
  ['day\n4/3/2024 12:30 AM\n11/23/2024 2:30 PM', 'day / 2024-04-03 00:30 / 2024-11-23 14:30'],
  ['day\n2024/04/03\n3 Apr 2024\n01-01-2024', 'day / 2024-04-03 / 2024-04-03 / 2024-01-01'],
  ['day\n03.04.24', 'day / 2024-04-03', orders],
  ['day\n03.04.2024', 'day / 03.04.2024', { into: { day: 'string' } }],
])('%j is read as %j', async (text, expected, given) => {
  expect(await read(text, given)).toBe(expected);
});

test.each<[string, Given, string, Given?]>([
  ['Orders 2024,,\n,,\nid,name,n\n1,Ann,2.50', { skip: 2 }, 'id|name|n / 1|Ann|2.50'],
  ['Orders 2024\nid,name\n1,Ann', { skip: 1 }, 'id|name / 1|Ann'],
  ['Orders, 2024\n\nid;name;n\n1;Ann;2\n2;Bob;3', { skip: 2 }, 'id|name|n / 1|Ann|2 / 2|Bob|3'],
  ['Printed by,Ann\n,\nid,name\n1,Bob', { skip: 2 }, 'id|name / 1|Bob'],
  ['1,Ann\n2,Bob', { header: false }, 'column1|column2 / 1|Ann / 2|Bob'],
  ['1,2024-01-02', { header: false }, 'id|day / 1|2024-01-02', orders],
  ['id,n\n1,2\n2,3\nTotal,5\n,\n', { totals: true }, 'id|n / 1|2 / 2|3'],
  ['id;n\n1;0,1\n2;0,2\n;0,3', { totals: true }, 'id|n / 1|0.1 / 2|0.2'],
  ['id,n\na,2\nb,3\nTotal 2024,5', { totals: true }, 'id|n / a|2 / b|3'],
  ['id,n\na,2\nb,3\nSubtotal,5\nc,1', { totals: false }, 'id|n / a|2 / b|3 / Subtotal|5 / c|1'],
  ['id,n\n1,2\n\ufeff"id","n"', { header: true }, 'id|n / 1|2 / \ufeff"id"|n'],
  ['id,n\n1,2\nTotal (EUR),2', { totals: true }, 'id|n / 1|2'],
  ['id,n\n1,2\n,\nSource: our shop,', { totals: true }, 'id|n / 1|2'],
  ['Orders,final\nid,n\n1,2\n3,4', { skip: 1 }, 'id|n / 1|2 / 3|4'],
  ['id,n\n,kg\n1,2\n3,4', { skip: 0 }, 'id|n / |kg / 1|2 / 3|4'],
  ['id,n\n1,2\nid,n\n3,4', { header: true }, 'id|n / 1|2 / id|n / 3|4'],
  ['size,1\nS,2', { header: true }, 'size|1 / S|2'],
  ['id;price, net\n1;2,50', { delimiter: ';' }, 'id|price, net / 1|2.50'],
  ['id\tnote\n1\t"two\nlines"', { quotes: true }, 'id|note / 1|two\nlines', { name: 'a.tsv' }],
  ['day\n04/03/2024', { dateOrder: 'mdy' }, 'day / 2024-04-03'],
  [
    'day\n01/01/24\n04/03/24\n02/02/99',
    { dateOrder: 'mdy' },
    'day / 2024-01-01 / 2024-04-03 / 1999-02-02',
    orders,
  ],
  ['day\n04/03/24', { dateOrder: 'dmy' }, 'day / 2024-03-04', orders],
  ['id;amount\n1;1.234\n2;87', { decimal: 'comma' }, 'id|amount / 1|1234 / 2|87', orders],
  ['id,amount\n1,"1,234"', { decimal: 'point' }, 'id|amount / 1|1234'],
  ['id,a\n1,"1,2"\n2,3', { decimal: 'comma' }, 'id|a / 1|1.2 / 2|3'],
  ['id,a\n1,"1,2"\n2,3', { decimal: 'point' }, 'id|a / 1|1,2 / 2|3'],
  ['id\ta\n1\t10,25', { decimal: 'point' }, 'id|a / 1|10,25', { name: 'a.tsv', into: {} }],
  ['id,n\n1,2\n2,3\nRazem,5', { totals: true }, 'id|n / 1|2 / 2|3'],
  [
    'day,n\n2024-01-01,2\n2024-01-02,3\n合計,5',
    { totals: true },
    'day|n / 2024-01-01|2 / 2024-01-02|3',
  ],
  ['id\n1.000', { decimal: 'comma' }, 'id / 1000', orders],
  ["a\n'=1\n''@x\n'y", { formulaGuard: 'undo' }, "a / =1 / '@x / 'y"],
  ["a\n'=1", { formulaGuard: 'keep' }, "a / '=1"],
])('%j asks for %j', async (text, answer, expected, given) => {
  expect(await read(text, given).catch(questionIn)).toMatchObject({
    option: Object.keys(answer)[0],
  });
  expect(await read(text, { ...given, ...answer })).toBe(expected);
});

test.each(['day\n01/02/2024\n23/11/2024\n11/23/2024', 'id;amount\n1;1,5\n2;1.5'])(
  '%j mixes notations, and is refused',
  async (text) => {
    for (const given of [{}, orders])
      await expect(read(text, given)).rejects.toThrow(/mixes two .* in line \d and .* in line \d/);
  },
);

const targets: Given[] = [{}, orders, { into: { amount: 'float' } }, { into: {} }];

test.each<[string, Given]>([
  ['id\tamount\n1\t12.000\n2\t7', { name: 'a.tsv' }],
  ['id\tamount\n1\t12.000\n2\t7', { name: 'a.txt' }],
  ['id|amount\n1|12.000\n2|7', {}],
  ['id;amount\n1;12.000\n2;7', {}],
  ['id:amount\n1:12.000\n2:7', { delimiter: ':' }],
  ['amount\r\n12.000\r\n7\r\n', {}],
])('in %j, nothing shows whether a point groups digits', async (text, file) => {
  for (const target of targets) {
    const given = { ...file, ...target };
    await expect(read(text, given)).rejects.toThrow(/can be 12.000 or 12000; add --decimal point/);
    expect(await read(text, { ...given, decimal: 'comma' })).toMatch(/\b12000 /);
    expect(await read(text, { ...given, decimal: 'point' })).toMatch(/\b12\.000 /);
  }
});

test.each([
  'id,amount\n1,1.250\n2,7',
  'id\tamount\n1\t1.250\n2\t0.125',
  'id|amount\n0.5|1.250\n2|7',
  'amount\n1.250\n7.5',
])('%j shows that its point is a decimal mark', async (text) => {
  for (const target of targets) expect(await read(text, target)).toMatch(/\b1\.250 /);
});

test('a document gets no fraction from a column whose points may group digits', async () => {
  const documents = { into: {} };
  await expect(read('id\tn\na\t1.234\nb\tx\nc\ty', documents)).rejects.toThrow('--decimal');
  expect(await read('id\tn\na\t1.234\nb\t1.234.567', documents)).toContain('a|1234 / b|1234567');
});

test('a new table gets the types of the converted cells', async () => {
  const sheet = await open('a;b;c;d\n23.11.2024;12,50;1.234.567;1,5\n;;;NA');
  expect(sheet.types()).toMatchObject([
    { type: 'date' },
    { type: 'numeric' },
    { type: 'bigint' },
    { type: 'text', spoiler: 'NA' },
  ]);
});

test('a new column is bigint only within its signed range', async () => {
  const sheet = await open('a,b\n9223372036854775807,9223372036854775808');
  expect(sheet.types()).toMatchObject([{ type: 'bigint' }, { type: 'numeric' }]);
});

test('a file is decoded as its mark or the user says, or is refused whole', async () => {
  const bytes = Buffer.from('id,name\n1,Ann\n2,Jos\xe9 \x80', 'latin1');
  await expect(read(bytes)).rejects.toThrow(/line 3 .*--encoding windows-1252/);
  await expect(read(bytes.subarray(0, -2))).rejects.toThrow(/line 3 /);
  expect(await read(bytes, { encoding: 'windows-1252' })).toBe('id|name / 1|Ann / 2|José €');
  expect(await read('\ufeffé\n€', { encoding: 'windows-1252' })).toBe('é / €');
  await expect(read(Buffer.from('id\n1', 'utf16le'))).rejects.toThrow('--encoding utf-16le');
  await expect(read('a', { encoding: 'klingon' })).rejects.toThrow('klingon');
});

test('a file full of misplaced quotes is refused', async () => {
  await expect(read(`a,b\n${'"a"b,1\n'.repeat(200)}`)).rejects.toThrow('--no-quotes');
});

function workbook(rows: string, properties = '', second = ''): Uint8Array<ArrayBuffer> {
  const type = 'http://schemas.openxmlformats.org/officeDocument/2006/relationships';
  const parts = {
    'xl/worksheets/sheet1.xml': `<worksheet><sheetData>${rows}</sheetData></worksheet>`,
    'xl/worksheets/sheet2.xml': `<worksheet><sheetData>${second}</sheetData></worksheet>`,
    'xl/workbook.xml': `<workbook><workbookPr ${properties}/><sheets><sheet name="Orders" r:id="a"/><sheet name="More" r:id="c"/></sheets></workbook>`,
    'xl/_rels/workbook.xml.rels': `<Relationships><Relationship Id="a" Type="${type}/worksheet" Target="worksheets/sheet1.xml"/><Relationship Id="c" Type="${type}/worksheet" Target="worksheets/sheet2.xml"/><Relationship Id="b" Type="${type}/styles" Target="styles.xml"/></Relationships>`,
    'xl/styles.xml':
      '<styleSheet><numFmts><numFmt numFmtId="164" formatCode="[hh]:mm"/><numFmt numFmtId="165" formatCode="00000"/><numFmt formatCode="00000\\-0000" numFmtId="166"/></numFmts><cellXfs><xf numFmtId="0"/><xf numFmtId="22"/><xf numFmtId="46"/><xf numFmtId="164"/><xf numFmtId="165"/><xf numFmtId="166"/></cellXfs></styleSheet>',
  };
  return zipSync(Object.fromEntries(Object.entries(parts).map(([k, xml]) => [k, strToU8(xml)])));
}

const text = (at: string, value: string): string =>
  `<c r="${at}" t="inlineStr"><is><t>${value}</t></is></c>`;

test("a workbook's numbers and dates have no notation, and its text is read like CSV", async () => {
  const book = workbook(`<row r="1">${text('A1', 'day')}${text('B1', 'amount')}</row>
    <row r="2"><c r="A2" s="1"><v>45385.604166666664</v></c><c r="B2"><v>1.234</v></c></row>
    <row r="4">${text('A4', '05.06.2024')}${text('B4', '12,50')}</row>`);
  expect(await read(book, { name: 'a.xlsx', ...orders })).toBe(
    'day|amount / 2024-04-03 14:30:00|1.234 / 2024-06-05|12.50',
  );
  await expect(read(book)).rejects.toThrow('is a workbook');
  await expect(read('a,b', { name: 'a.xlsx' })).rejects.toThrow('save it as .xlsx or as CSV');
});

const xlsx = { name: 'a.xlsx', header: false };
const row = (line: number, ...cells: string[]): string =>
  `<row r="${line}">${cells.join('')}</row>`;
const styled = (at: string, style: number, value: number): string =>
  `<c r="${at}" s="${style}"><v>${value}</v></c>`;

test("a workbook's text gives a new table dates and numbers, unless it is a code", async () => {
  const cells = ['03.04.2024', '2024-04-03', '12,50', '10115', '555 123 456'];
  const book = workbook(row(1, ...cells.map((cell, i) => text(`${'ABCDE'[i]}1`, cell))));
  const types = (await open(book, xlsx)).types().map(({ type }) => type);
  expect(types).toEqual(['date', 'date', 'numeric', 'text', 'text']);
  expect(await read(book, xlsx)).toContain('/ 2024-04-03|2024-04-03|12.50|10115|555 123 456');
});

test("a workbook's text does not show whether a point groups digits", async () => {
  const book = workbook(
    row(1, text('A1', 'amount')) + row(2, text('A2', '12.000')) + row(3, styled('A3', 0, 7.5)),
  );
  for (const target of [{}, orders]) {
    const given = { name: 'a.xlsx', ...target };
    await expect(read(book, given)).rejects.toThrow('add --decimal point');
    expect(await read(book, { ...given, decimal: 'comma' })).toBe('amount / 12000 / 7.5');
  }
});

test('a code keeps the zeros that a spreadsheet shows', async () => {
  const book = workbook(
    row(
      1,
      text('A1', '00501'),
      styled('B1', 4, 501),
      styled('C1', 5, 5_011_234),
      styled('D1', 0, 501),
    ) +
      row(
        2,
        styled('A2', 0, 10_115),
        styled('B2', 4, 10_115),
        '<c r="C2" s="5" t="n"><v>7</v></c>',
      ),
  );
  const rows = '/ 00501|00501|00501-1234|501 / 10115|10115|00000-0007|';
  for (const given of [{}, { decimal: 'comma' }, { into: {} }] as const)
    expect(await read(book, { ...xlsx, ...given })).toContain(rows);
  const types = (await open(book, xlsx)).types().map(({ type }) => type);
  expect(types).toEqual(['text', 'text', 'text', 'bigint']);
});

test('durations, times and early dates are what a spreadsheet shows', async () => {
  const cells = [styled('A1', 2, 1.25), styled('B1', 3, 100), styled('C1', 1, 0.5)];
  const rows = row(1, ...cells, styled('D1', 1, 1), styled('E1', 1, 61));
  const times = '/ 30:00:00|2400:00:00|12:00:00';
  expect(await read(workbook(rows), xlsx)).toContain(`${times}|1900-01-01|1900-03-01`);
  expect(await read(workbook(rows, 'date1904="1"'), xlsx)).toContain(
    `${times}|1904-01-02|1904-03-02`,
  );
});

test('a workbook keeps long integers, and its times in any time zone', async () => {
  vi.stubEnv('TZ', 'Asia/Tokyo');
  onTestFinished(() => void vi.unstubAllEnvs());
  const cells =
    '<c r="A1"><v>9007199254740993</v></c><c r="B1" t="d"><v>2024-04-03T01:00:00</v></c>';
  expect(await read(workbook(row(1, cells)), xlsx)).toContain(
    '/ 9007199254740993|2024-04-03 01:00:00',
  );
});

test('a formula without a result is refused, unless it is in another sheet', async () => {
  const [value, formula] = [styled('A1', 0, 5), '<c r="B1"><f>A1*2</f><v></v></c>'];
  await expect(read(workbook(row(1, value, formula)), xlsx)).rejects.toThrow(
    'line 1 has no stored result',
  );
  const empty = '<c r="B1" t="str"><f>""</f><v></v></c>';
  expect(await read(workbook(row(1, value, empty), '', row(1, formula)), xlsx)).toContain('/ 5');
});

test('a cover sheet is not taken for the table', async () => {
  const table = row(1, text('A1', 'id'), text('B1', 'n')) + row(2, styled('A2', 0, 1));
  const book = workbook(row(1, text('A1', 'Report')), '', table);
  await expect(read(book, { name: 'a.xlsx' })).rejects.toThrow('a cover for "More"');
  expect(await read(book, { name: 'a.xlsx', skip: 0 })).toBe('Report');
});

test('a workbook that would fill the memory is refused', async () => {
  const sparse = workbook(`<row r="1048576">${text('XFD1048576', 'far')}</row>`);
  await expect(read(sparse, { name: 'a.xlsx' })).rejects.toThrow('50,000,000 cells');
  // The size of the first part is at byte 22 of the archive.
  const large = workbook('');
  new DataView(large.buffer).setUint32(22, 3e9, true);
  await expect(read(large, { name: 'a.xlsx' })).rejects.toThrow('256 MiB');
});
