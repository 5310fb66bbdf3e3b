import { monaco } from './monaco.ts';

export const sqlLanguageId = 'sql';

const keywords =
  `add all alter analyze and any array as asc between by case cast check column conflict constraint
  create cross default delete desc distinct do drop else end except exists explain false filter foreign from full
  group having if ilike in index inner insert intersect into is join key lateral left like limit not nothing null
  nulls offset on or order outer over partition primary recursive references returning right select set table then
  true truncate union unique update using values view when where with`.split(/\s+/);

monaco.languages.register({ id: sqlLanguageId });
monaco.languages.setLanguageConfiguration(sqlLanguageId, {
  comments: { lineComment: '--', blockComment: ['/*', '*/'] },
  brackets: [['(', ')']],
});
// The tokens have the names that the themes define for AQL.
monaco.languages.setMonarchTokensProvider(sqlLanguageId, {
  ignoreCase: true,
  keywords,
  tokenizer: {
    root: [
      [/--.*/, 'comment'],
      [/\/\*/, 'comment', '@comment'],
      [/'/, 'string', '@string'],
      [/"[^"]*"/, 'name'],
      [/\$\d+/, 'parameter'],
      [/\d+(\.\d+)?/, 'number'],
      [/\w+(?=\()/, { cases: { '@keywords': 'clause', '@default': 'function' } }],
      [/\w+/, { cases: { '@keywords': 'clause', '@default': 'name' } }],
      [/\S/, 'symbol'],
    ],
    comment: [
      [/\*\//, 'comment', '@pop'],
      [/./, 'comment'],
    ],
    string: [
      [/'/, 'string', '@pop'],
      [/[^']+/, 'string'],
    ],
  },
});
