import { monaco } from './monaco.ts';
import { sqlKeywords } from './sources.ts';

export const sqlLanguageId = 'sql';

monaco.languages.register({ id: sqlLanguageId });
monaco.languages.setLanguageConfiguration(sqlLanguageId, {
  comments: { lineComment: '--', blockComment: ['/*', '*/'] },
  brackets: [['(', ')']],
});
// The tokens have the names that the themes define for AQL.
monaco.languages.setMonarchTokensProvider(sqlLanguageId, {
  ignoreCase: true,
  keywords: sqlKeywords,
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
