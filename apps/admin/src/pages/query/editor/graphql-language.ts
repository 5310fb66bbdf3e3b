import { monaco } from './monaco.ts';

export const graphqlLanguageId = 'graphql';

monaco.languages.register({ id: graphqlLanguageId });
monaco.languages.setLanguageConfiguration(graphqlLanguageId, {
  comments: { lineComment: '#' },
  brackets: [
    ['{', '}'],
    ['(', ')'],
  ],
});
// The tokens have the names that the themes define for AQL.
monaco.languages.setMonarchTokensProvider(graphqlLanguageId, {
  tokenizer: {
    root: [
      [/#.*/, 'comment'],
      [/"([^"\\]|\\.)*"/, 'string'],
      [/\$\w+/, 'parameter'],
      [/-?\d+(\.\d+)?/, 'number'],
      [/(query|mutation|subscription|fragment|on|true|false|null)\b/, 'clause'],
      [/\w+(?=\()/, 'function'],
      [/\w+/, 'name'],
      [/\S/, 'symbol'],
    ],
  },
});
