import { parseTolerant } from '@themisdb/aql';
import { looksLikeSql } from '@themisdb/protocol';
import { palettes } from '../../../theme/theme.ts';
import { completionsAt, type Completion } from './completion.ts';
import { knowledge } from './knowledge.ts';
import { monaco } from './monaco.ts';
import { sqlLanguageId } from './sql-language.ts';
import { tokensOfLine, type Opener } from './tokens.ts';
import { looksLikeGraphql } from '../graphql.ts';
import { graphqlLanguageId } from './graphql-language.ts';

export const languageId = 'aql';

class LineState implements monaco.languages.IState {
  readonly opener: Opener;

  constructor(opener: Opener) {
    this.opener = opener;
  }

  clone(): LineState {
    return this;
  }

  equals(other: monaco.languages.IState): boolean {
    return (other as LineState).opener === this.opener;
  }
}

const kinds: Readonly<Record<Completion['kind'], monaco.languages.CompletionItemKind>> = {
  collection: monaco.languages.CompletionItemKind.Struct,
  attribute: monaco.languages.CompletionItemKind.Field,
  function: monaco.languages.CompletionItemKind.Function,
  variable: monaco.languages.CompletionItemKind.Variable,
  parameter: monaco.languages.CompletionItemKind.Constant,
  word: monaco.languages.CompletionItemKind.Keyword,
};

monaco.languages.register({ id: languageId });
monaco.languages.setLanguageConfiguration(languageId, {
  comments: { lineComment: '//', blockComment: ['/*', '*/'] },
  brackets: [
    ['(', ')'],
    ['[', ']'],
    ['{', '}'],
  ],
  autoClosingPairs: ['()', '[]', '{}', '""', "''", '``'].map(([open, close]) => ({
    open: open!,
    close: close!,
    notIn: ['string', 'comment'],
  })),
});
monaco.languages.setTokensProvider(languageId, {
  getInitialState: () => new LineState(''),
  tokenize(line, state) {
    const { tokens, end } = tokensOfLine(line, (state as LineState).opener);
    return { tokens: [...tokens], endState: new LineState(end) };
  },
});
monaco.languages.registerCompletionItemProvider([languageId, sqlLanguageId], {
  triggerCharacters: ['.', '@'],
  provideCompletionItems(model, position) {
    const word = model.getWordUntilPosition(position);
    const range = {
      startLineNumber: position.lineNumber,
      endLineNumber: position.lineNumber,
      startColumn: word.startColumn,
      endColumn: word.endColumn,
    };
    const found = completionsAt(model.getValue(), model.getOffsetAt(position), knowledge.current);
    return {
      suggestions: found.map((completion, i) => ({
        label: completion.text,
        kind: kinds[completion.kind],
        insertText: completion.kind === 'function' ? `${completion.text}($0)` : completion.text,
        insertTextRules: monaco.languages.CompletionItemInsertTextRule.InsertAsSnippet,
        // Keep the order of `completionsAt`, which puts the most relevant first.
        sortText: String(i).padStart(5, '0'),
        range,
        ...(completion.detail !== undefined && { detail: completion.detail }),
        ...(completion.documentation !== undefined && { documentation: completion.documentation }),
      })),
    };
  },
});
monaco.languages.registerHoverProvider(languageId, {
  provideHover(model, position) {
    const name = model.getWordAtPosition(position)?.word.toUpperCase();
    const found = knowledge.current.functions.find((entry) => entry.name === name);
    if (found === undefined) return null;
    return { contents: [{ value: `\`${found.signature}\`` }, { value: found.summary }] };
  },
});
/** Offers a quick fix (`Ctrl .`) for a misspelled name. */
monaco.languages.registerCodeActionProvider(languageId, {
  provideCodeActions(model, _, { markers }) {
    const actions = markers.flatMap((marker): monaco.languages.CodeAction[] => {
      const suggestion = typeof marker.code === 'string' ? marker.code : undefined;
      if (suggestion === undefined) return [];
      const textEdit = { range: marker, text: suggestion };
      const edit = { resource: model.uri, textEdit, versionId: model.getVersionId() };
      return [
        {
          title: suggestion,
          kind: 'quickfix',
          isPreferred: true,
          diagnostics: [marker],
          edit: { edits: [edit] },
        },
      ];
    });
    return { actions, dispose: () => undefined };
  },
});

/** A server error with a position in the query text. */
export interface PositionedError {
  readonly message: string;
  readonly offset: number;
  readonly suggestion: string | undefined;
}

/** Chooses the language of the text, and marks syntax errors and the server's error in the editor. */
export function mark(model: monaco.editor.ITextModel, refused: PositionedError | undefined): void {
  const text = model.getValue();
  const id = looksLikeGraphql(text)
    ? graphqlLanguageId
    : looksLikeSql(text)
      ? sqlLanguageId
      : languageId;
  if (id !== model.getLanguageId()) monaco.editor.setModelLanguage(model, id);
  const own = text.trim() === '' || id !== languageId ? [] : parseTolerant(text).diagnostics;
  const faults: PositionedError[] = own.map(({ message, position, suggestion }) => ({
    message,
    offset: position.offset,
    suggestion,
  }));
  if (refused !== undefined && faults.length === 0) faults.push(refused);
  monaco.editor.setModelMarkers(
    model,
    languageId,
    faults.map(({ message, offset, suggestion }) => ({
      ...wordAt(model, offset),
      message,
      severity: monaco.MarkerSeverity.Error,
      ...(suggestion !== undefined && { code: suggestion }),
    })),
  );
}

function wordAt(model: monaco.editor.ITextModel, offset: number): monaco.IRange {
  const start = model.getPositionAt(offset);
  const word = model.getWordAtPosition(start);
  const endColumn = Math.max(word?.endColumn ?? 0, start.column + 1);
  return {
    startLineNumber: start.lineNumber,
    startColumn: start.column,
    endLineNumber: start.lineNumber,
    endColumn,
  };
}

/** Define a Monaco theme for each colour scheme, because Monaco cannot use CSS variables. */
for (const scheme of ['light', 'dark'] as const) {
  const { syntax, background, text, primary, border, error } = palettes[scheme];
  const rule = (token: string, color: string, fontStyle = ''): monaco.editor.ITokenThemeRule => ({
    token,
    foreground: color.slice(1),
    fontStyle,
  });
  monaco.editor.defineTheme(`themis-${scheme}`, {
    base: scheme === 'dark' ? 'vs-dark' : 'vs',
    inherit: true,
    rules: [
      ...['clause', 'modifier', 'operator', 'literal'].map((token) =>
        rule(token, syntax.clause, 'bold'),
      ),
      rule('variable', syntax.clause),
      rule('function', syntax.function),
      rule('string', syntax.string),
      rule('number', syntax.number),
      rule('parameter', syntax.parameter),
      rule('comment', syntax.comment, 'italic'),
      rule('name', syntax.name),
      rule('symbol', syntax.name),
      rule('attribute', syntax.attribute),
      rule('invalid', error.main),
    ],
    colors: {
      'editor.background': background.paper,
      'editor.foreground': text.primary,
      'editorLineNumber.foreground': text.secondary,
      'editorLineNumber.activeForeground': text.primary,
      'editor.lineHighlightBackground': background.hover,
      'editor.lineHighlightBorder': '#00000000',
      'editorCursor.foreground': text.primary,
      'editor.placeholder.foreground': text.secondary,
      'editorWidget.background': background.paper,
      'editorWidget.border': border.strong,
      'editorSuggestWidget.selectedBackground': primary.soft,
      'editorSuggestWidget.selectedForeground': text.primary,
      'editorSuggestWidget.highlightForeground': primary.main,
      'editorSuggestWidget.focusHighlightForeground': primary.main,
      focusBorder: primary.main,
    },
  });
}
